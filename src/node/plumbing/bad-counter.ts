/** The warning for a counter that is NaN or infinite, which JSON turns into null. */
export const badCounterText = (module: string, counter: string): string =>
  `${module}: the counter "${counter}" is not a number; start it at 0, also if the former state of a reload lacks it`
