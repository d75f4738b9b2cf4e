/** The one budget for all that a node file or a lab file expands to. Its unit is a value: a word, a number or a list. */

/**
 * These count as one value each:
 * - in aliases and in the settings of nodes and links: a value, or 32 characters;
 * - in variables and events: a character, a node of `flows`, a pair under `pairs=all`, and a flow that starts;
 * - 32 bytes of a table of sizes, at each use;
 * - 256 bytes of a trace's file, and at each use 192 of its lines or milliseconds.
 */
export const BUDGET_VALUES = 4_000_000
/** Text counts as one more value per this many characters, unless it is taken apart later. */
export const VALUE_CHARACTERS = 32

export class ExpansionBudget {
  private left = BUDGET_VALUES

  /** Call this before the work. @returns false if the budget is spent */
  spend(values: number): boolean {
    this.left -= values
    return this.left >= 0
  }
}

export const overBudget = (cause: string, remedy: string): string =>
  `with ${cause}, the file expands to more than ${BUDGET_VALUES / 1e6} million values: ${remedy}`
