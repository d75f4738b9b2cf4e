/** Finds the hooks that the author of a module has guessed, and that Putnext never calls. */
import type { Runtime } from '../streams/runtime.ts'

/** Other functions may be the author's helpers, so they get no warning. */
const HOOK_NAME =
  /^(close|destroy|dispose|teardown|cleanup|stop|end|exit|init|start|configure|counters|describe|handOver|on[A-Z].*)$/

/**
 * @param hooks - the functions that this kind of module can have, for the message
 * @returns a function for `open`, which warns once on each stack
 */
export function unusedHookWarner(
  definition: { readonly name: string },
  hooks: string,
): (runtime: Runtime) => void {
  const unused = Object.entries(definition).filter(
    ([key, value]) => typeof value === 'function' && HOOK_NAME.test(key),
  )
  const warned = new WeakSet<Runtime>()
  return runtime => {
    if (unused.length === 0 || warned.has(runtime)) return
    warned.add(runtime)
    for (const [key] of unused)
      runtime.event(
        'warn',
        'module.unused-hook',
        `${definition.name}: Putnext never calls "${key}"; it calls ${hooks}`,
      )
  }
}
