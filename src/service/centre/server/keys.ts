/** The keys in the store by which centres find each other. */
export const LEASE_NAME = 'centre'
/** One key for each centre that holds the lease or waits for it. */
export const CANDIDATES = `lease/${LEASE_NAME}/`
/** The place of the active centre. The key ends with its lease. */
export const ACTIVE_KEY = 'centre/active'
