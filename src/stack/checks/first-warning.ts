/** Warnings that a module gets once, such as for a function that returns a Promise. */

interface EventSink {
  event(level: 'warn', name: string, text: string): void
}

/** The topics that were reported on each stack, by module. */
const warned = new WeakMap<EventSink, Map<string, Set<string>>>()

/** Returns true once for each topic of a module on a stack. */
export function isFirstWarning(runtime: EventSink, module: string, topic: string): boolean {
  if (warned.get(runtime)?.get(module)?.has(topic)) return false
  warned.getOrInsert(runtime, new Map()).getOrInsert(module, new Set()).add(topic)
  return true
}
