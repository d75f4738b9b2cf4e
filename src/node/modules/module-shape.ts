/** Recognises a module among a user's values, without loading the code that imports files. */
import type { AnyModule } from '../../stack/streams/module.ts'

const isSide = (value: unknown): boolean =>
  typeof value === 'object' && value !== null && typeof (value as { put?: unknown }).put === 'function'

/** Checks that a value has the shape of a ModuleInfo or DriverInfo. */
export function isModuleInfo(value: unknown): value is AnyModule {
  if (typeof value !== 'object' || value === null) return false
  const { name, hiwat, lowat, open, close, read, write } = value as Record<string, unknown>
  return (
    typeof name === 'string' &&
    typeof hiwat === 'number' &&
    typeof lowat === 'number' &&
    typeof open === 'function' &&
    typeof close === 'function' &&
    isSide(read) &&
    isSide(write)
  )
}
