/** The one budget for all that a node file or a lab file expands to. Its unit is a value: a word, a number or a list. */

export const BUDGET_VALUES = 4_000_000
/** Text counts as one more value for so many characters, unless it is taken apart later. */
export const VALUE_CHARACTERS = 32

export class ExpansionBudget {
  private left = BUDGET_VALUES

  /** Call this before the work. @returns false if the budget is spent */
  spend(values: number): boolean {
    this.left -= values
    return this.left >= 0
  }
}

export const overBudget = (what: string, remedy: string): string =>
  `with ${what}, the file expands to more than ${BUDGET_VALUES / 1e6} million values: ${remedy}`
