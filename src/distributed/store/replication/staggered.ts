/** Spreads the periodic work of a group's members. Members that work at once stall a majority. */

/**
 * The part of an interval after which a member does its periodic work: from 1 down to 0.71. The members' intervals
 * are no multiples of each other, so they drift apart from any common start.
 * @param position - as `CommandLog.position`
 */
export const staggerFactor = (position: number): number => 1 / Math.sqrt(1 + position)
