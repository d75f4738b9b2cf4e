/** Finds the impairments in the content of a lab's or a node's file. */
import { StackError } from '../../stack/base/errors.ts'
import { parseBytes } from '../../stack/base/text/quantities.ts'
import type { ConfigPath } from './network.ts'

export interface ImpairDiagnostic {
  readonly path: ConfigPath
  readonly message: string
}

export type ImpairEntry = readonly [path: ConfigPath, values: Record<string, unknown>]

export function impairEntries(value: unknown, path: ConfigPath = []): ImpairEntry[] {
  if (typeof value !== 'object' || value === null || /^x-/.test(String(path[0]))) return []
  const record = value as Record<string, unknown>
  // A node's schema turns `{impair: OPTIONS}` into this form.
  if (record['module'] === 'impair') return impairEntries(record['options'], [...path, 'impair'])
  const entries = Array.isArray(value) ? [...value.entries()] : Object.entries(value)
  const inner = entries.flatMap(([key, one]) => impairEntries(one, [...path, key]))
  const isSide = path.at(-1) === 'in' || path.at(-1) === 'out'
  return path.at(isSide ? -2 : -1) === 'impair' ? [[path, record], ...inner] : inner
}

/** Whether an impairment in a node's file names a trace file that has not been read yet. */
export function hasUnreadTrace(content: object): boolean {
  // These two have no impairments, and in a large lab they have thousands of values.
  const entries = impairEntries({ ...content, hosts: undefined, routes: undefined })
  return entries.some(([, { trace, traceData }]) => typeof trace === 'string' && traceData === undefined)
}

/** Keys that only modify another. The module accepts them alone, since a lab may add the other one later. */
const MODIFIERS = Object.entries({ jitterReorder: 'jitter', burst: 'rate', gap: 'reorder' })

/** In the words of a command or an event, each value is a text. */
const isOn = (value: unknown): boolean => Boolean(value) && value !== 'false' && value !== '0'

/** 68 bytes is the smallest MTU (RFC 791). */
const isBelowPacket = (bytes: number): boolean => bytes > 0 && bytes < 68

/** The link or module whose directions are laid over each other. */
const ownerOf = (path: ConfigPath): string => path.join(' ').replace(/ (from \S+ )?impair( in| out)?$/, '')

/**
 * Finds the keys that are ignored, because the key that they modify is missing.
 * @param lenders - gives the places elsewhere whose values join those at a path
 */
export function orphanImpairKeys(
  content: unknown,
  lenders: (path: ConfigPath) => readonly ImpairEntry[] = () => [],
): ImpairDiagnostic[] {
  const entries = impairEntries(content)
  const has = (at: ConfigPath, key: string): boolean =>
    [...entries.filter(([path]) => ownerOf(path) === ownerOf(at)), ...lenders(at)].some(
      ([, values]) => (values[key] ?? (key === 'rate' ? values['preset'] : undefined)) !== undefined,
    )
  return entries.flatMap(([path, values]) =>
    MODIFIERS.filter(([key, needed]) => isOn(values[key]) && !has(path, needed)).map(([key, needed]) => ({
      path: [...path, key],
      message: `${key} does nothing without ${needed}`,
    })),
  )
}

/** The values of both directions. @param settings - as the module `impair` describes them */
export function effectiveValues(settings: unknown): ImpairEntry[1] {
  const sides = settings as { out?: object; in?: object } | undefined
  return { ...sides?.out, ...sides?.in }
}

/**
 * Refuses the values of a command or a program that only modify a missing one.
 * @param existing - values that stay in force beside them
 * @throws StackError `ERR_BAD_CONFIG`
 */
export function refuseOrphanKeys(values: unknown, existing: ImpairEntry[1] = {}, hint = 'give both'): void {
  const [orphan] = orphanImpairKeys({ impair: values }, () => [[[], existing]])
  if (orphan !== undefined) throw new StackError('ERR_BAD_CONFIG', `impair: ${orphan.message}`, { hint })
}

/** The same for a whole configuration. @throws StackError `ERR_BAD_CONFIG` */
export function refuseOrphanKeysIn(config: unknown): void {
  const lines = orphanKeyLines(config)
  if (lines.length > 0) throw new StackError('ERR_BAD_CONFIG', lines.join('\n'), { hint: 'give both' })
}

/** @returns a line for each key that only modifies a missing one, which begins with its path */
export const orphanKeyLines = (content: unknown): string[] =>
  orphanImpairKeys(content).map(({ path, message }) => `${path.join('.')}: ${message}`)

/** Finds the values of `burst` that were probably meant as packets. */
export const tinyBursts = (content: unknown): ImpairDiagnostic[] =>
  impairEntries(content)
    .filter(([, { burst }]) => isBelowPacket(parseBytes(String(burst))))
    .map(([path, { burst }]) => ({
      path: [...path, 'burst'],
      message: `burst counts bytes, and ${burst} is less than a packet; for losses in a row, use lossBurst`,
    }))
