/** A limit of IP that the check of a balancer's options needs, too. */

/** Most next hops beside those of routes; a balancer has one for each backend. */
export const HOPS_MAX = 1_024
