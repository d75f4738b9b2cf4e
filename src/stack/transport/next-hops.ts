/** An IP limit, kept here because the validation of a balancer's options needs it too. */

/** Maximum next hops in addition to those of routes. A balancer uses one per backend. */
export const HOPS_MAX = 1_024
