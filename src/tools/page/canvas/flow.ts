/** Traffic, as dots that move along a line. canvas.css draws them. */

/** Density of the dots, from 0 for none to 4. */
export const flowLevel = (perSecond: number): number =>
  perSecond <= 0 ? 0 : perSecond < 10 ? 1 : perSecond < 100 ? 2 : perSecond < 5_000 ? 3 : 4

/** Class of a path that shows traffic from its start to its end. */
export const flowClass = (level: number): string => `flow level-${level}`
