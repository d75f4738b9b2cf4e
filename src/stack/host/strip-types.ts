/** Strips types as Node does when it imports TypeScript. */
import Module from 'node:module'

/** @returns null if that fails: Node's own import then reports the mistake, with its file and line */
export function stripQuietly(text: string, sourceUrl: string): string | null {
  const { emitWarning } = process
  // Node warns that the call is experimental, which the same work during an import is not.
  process.emitWarning = () => {}
  try {
    return Module.stripTypeScriptTypes(text, { sourceUrl })
  } catch {
    return null
  } finally {
    process.emitWarning = emitWarning
  }
}
