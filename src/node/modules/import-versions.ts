/** Makes the `import` statements of a reloaded file reach the versions that were loaded with it. */
import { type ResolveHookSync, registerHooks } from 'node:module'

/** For the URL of each importing version: the URLs that replace plain ones. */
const targets = new Map<string, ReadonlyMap<string, string>>()

const resolve: ResolveHookSync = (name, context, next) => {
  const resolved = next(name, context)
  const url = targets.get(context.parentURL ?? '')?.get(resolved.url)
  return url === undefined ? resolved : { ...resolved, url }
}

/** @param renamed - the new URL of each file that is loaded again, by its plain URL */
export function importTogether(renamed: ReadonlyMap<string, string>): void {
  if (targets.size === 0) registerHooks({ resolve })
  for (const url of renamed.values()) targets.getOrInsert(url, renamed)
}
