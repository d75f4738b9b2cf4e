/** Tells the command that pushes or reloads a user's code of its mistakes. The log does so only once. */
import { findingsOf } from '../../stack/checks/declaration.ts'

/** A warning for each member that has no effect. */
export const unusedMemberWarnings = (code: { readonly name: string }): string[] =>
  findingsOf(code).map(({ text, remedy }) => `${code.name}: ${text}; ${remedy}`)
