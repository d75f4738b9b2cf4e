/** Finds the hooks that the author of a module has guessed, and that Putnext never calls. */
import { StackError } from '../base/errors.ts'
import { isGenerator } from '../streams/checks/declaration.ts'
import type { Runtime } from '../streams/runtime.ts'

/** Other functions may be the author's helpers, so they get no warning. */
const HOOK_NAME =
  /^(close|destroy|dispose|teardown|cleanup|stop|end|exit|init|start|configure|counters|describe|handOver|on[A-Z].*|(in|out)(put|bound|coming|going)?|filter|ingress|egress|(up|down)(stream|wards?|p|n))$/

/** Refuses hooks that would never run, since a filter would then let everything pass. */
function refuseDeadHooks(definition: { readonly name: string }, hooks: readonly string[]): void {
  for (const [key, value] of Object.entries<unknown>(definition)) {
    const hook = hooks.find(one => one.toLowerCase() === key.toLowerCase())
    if (hook === undefined || typeof value !== 'function') continue
    const text = !(hook in definition)
      ? `there is no hook "${key}"; write ${hook}`
      : hook === key && isGenerator(value) && `"${key}" is a generator, so it would never run; remove the *`
    if (text) throw new StackError('ERR_BAD_CONFIG', `${definition.name}: ${text}`)
  }
}

/**
 * @throws StackError `ERR_BAD_CONFIG` for a hook in the wrong case, or one that is a generator
 * @param hooks - the functions that this kind of module can have, for the message
 * @returns a function for `open`, which warns once on each stack
 */
export function unusedHookWarner(
  definition: { readonly name: string },
  hooks: string,
): (runtime: Runtime) => void {
  refuseDeadHooks(definition, hooks.split(/, | and /))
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
