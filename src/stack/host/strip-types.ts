/** Strips types as Node does when it imports TypeScript. */
import Module from 'node:module'

/** Exists in Node 22.13 and later; our type definitions are for an earlier version. */
const { stripTypeScriptTypes } = Module as { stripTypeScriptTypes?: (text: string, how: object) => string }

/** @returns null if that fails: Node's own import then reports the mistake, with its file and line */
export function stripQuietly(text: string, sourceUrl: string): string | null {
  const transforms = (process.features as { typescript?: unknown }).typescript === 'transform'
  const { emitWarning } = process
  // Node warns that the call is experimental, which the same work during an import is not.
  process.emitWarning = () => {}
  try {
    return (
      stripTypeScriptTypes?.(text, {
        sourceUrl,
        ...(transforms && { mode: 'transform', sourceMap: true }),
      }) ?? null
    )
  } catch {
    return null
  } finally {
    process.emitWarning = emitWarning
  }
}
