/** Gives the frames of programs the file, line and column of their source. */
import type { Patches, Untyped } from '../patches.ts'
import { scriptsByName } from './script.ts'

const FILE_NAME_GETTERS = /^get(?:FileName|ScriptNameOrSourceURL)$/

function correctCallSite(site: Untyped): unknown {
  const name = site.getScriptNameOrSourceURL()
  const script = scriptsByName.get(name)?.find(({ hash }) => hash === site.getScriptHash())
  if (!script) return site
  const describe = (): string => {
    const position = script.locationOf(script.textOffset(site.getPosition()))
    const before = `${name}:${site.getLineNumber()}:${site.getColumnNumber()}`
    const after = position ? `${position.file}:${position.line + 1}:${position.column + 1}` : script.file
    return `${site}`.replace(before, () => after)
  }
  // Without a file's name, the runner cannot apply the map of its own copy of that file.
  const get = (_: object, key: string | symbol): unknown => {
    if (key === 'toString') return describe
    return FILE_NAME_GETTERS.test(String(key)) ? () => undefined : site[key]?.bind?.(site)
  }
  return new Proxy({}, { get })
}

export function patchStacks(patches: Patches): void {
  const format: Untyped = Error.prepareStackTrace
  const plain = (error: Error, sites: unknown[]): string => [error, ...sites].join('\n    at ')
  patches.set(Error, 'prepareStackTrace', (error: Error, sites: unknown[]) =>
    (format ?? plain)(error, sites.map(correctCallSite)),
  )
}

/** V8 formats a stack when it is first read. For an error that leaves the run, that must happen before the end. */
export function formatStacks(error: unknown, depthLeft = 4): void {
  if (!Error.isError(error) || depthLeft === 0) return
  void error.stack
  for (const inner of [error.cause, (error as AggregateError).errors].flat())
    formatStacks(inner, depthLeft - 1)
}
