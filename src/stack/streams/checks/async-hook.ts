/** Warnings that a module gets once, such as for a function that returns a Promise. The stack never waits for one. */

import { isPromise } from '../../base/is-promise.ts'

interface EventSink {
  event(level: 'warn', name: string, text: string): void
}

/** The topics that were reported on each stack, by module. */
const warned = new WeakMap<EventSink, Map<string, Set<string>>>()

export { isPromise }

/** Returns true once for each topic of a module on a stack. */
export function isFirstWarning(runtime: EventSink, module: string, topic: string): boolean {
  if (warned.get(runtime)?.get(module)?.has(topic)) return false
  const modules = warned.get(runtime) ?? new Map<string, Set<string>>()
  warned.set(runtime, modules.set(module, (modules.get(module) ?? new Set<string>()).add(topic)))
  return true
}

/**
 * Logs `module.async-hook` if `result` is a Promise, once for each hook of a module on a stack.
 * @param advice - what the author can do in place of waiting
 */
export function warnOfPromise(
  runtime: EventSink,
  module: string,
  hook: string,
  result: unknown,
  advice: string,
): void {
  if (!isPromise(result) || !isFirstWarning(runtime, module, hook)) return
  const text = `${module}: "${hook}" returned a Promise, but Putnext does not wait for it; ${advice}`
  runtime.event('warn', 'module.async-hook', text)
}
