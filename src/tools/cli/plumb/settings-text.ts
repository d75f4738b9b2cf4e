/** Formats what a module says about itself as KEY=VALUE words, the form in which `plumb` takes options. */
import type { InstanceView } from '../../../node/plumbing/plumbing.ts'

/** Most characters of settings that are shown without --verbose. Only whole words are left out. */
const SETTINGS_MAX = 200

export function formatSettings({ module, settings }: InstanceView, isVerbose: boolean): string {
  if (isVerbose) return flattenSettings(settings, '').join(' ')
  const words = flattenSettings(
    Object.hasOwn(SHORT, module) ? SHORT[module]!(settings as Description) : settings,
    '',
  )
  const visible: string[] = []
  for (const word of words) if ([...visible, word].join(' ').length <= SETTINGS_MAX) visible.push(word)
  const hidden = words.length - visible.length
  return [...visible, ...(hidden === 0 ? [] : [`(${hidden} more with --verbose)`])].join(' ')
}

type Description = Readonly<Record<string, unknown>>

/** The settings that are shown without --verbose, for the modules that also describe much state. */
const SHORT: Readonly<Record<string, (settings: Description) => object>> = {
  impair: impairments,
  ether: ({ mac, dhcp, nameServers }) => ({ mac, dhcp, nameServers }),
}

/** What `impair` does to packets, without its seed and the state of its queues. */
function impairments({ out, in: into, match, from, only, queueFault }: Description): object {
  const isSame = JSON.stringify(out) === JSON.stringify(into)
  const sides = isSame ? withShortRate(out) : { out: withShortRate(out), in: withShortRate(into) }
  return { ...sides, match, from, only: (only as Description | undefined)?.['name'], queueFault }
}

/** Writes `20000000bit` as `20mbit`. */
function withShortRate(side: unknown): object {
  const { rate } = (side ?? {}) as { rate?: string }
  const short = rate?.replace(/(?:000){1,3}(?=bit$)/, zeros => 'kmg'[zeros.length / 3 - 1]!)
  return { ...(side as object), rate: short }
}

const isScalar = (value: unknown): boolean => typeof value !== 'object' || value === null

/** A nested value gets a path, as in `out.delay=10ms`. Empty lists and objects give no word. */
function flattenSettings(value: unknown, path: string): string[] {
  if (value === undefined) return []
  const list = Array.isArray(value) ? value : [value]
  if (list.length > 0 && list.every(isScalar))
    return [`${path && `${path}=`}${list.map(formatScalar).join()}`]
  return Object.entries(value as object).flatMap(([key, inner]) =>
    flattenSettings(inner, `${path && `${path}.`}${formatScalar(key)}`),
  )
}

/** Quotes a string unless it is one word of visible characters. */
const formatScalar = (value: unknown): string =>
  typeof value === 'string' && /^[^\s\p{C}"]+$/u.test(value) ? value : JSON.stringify(value)
