/** Links with a user's driver: the keys that name it in node and lab files, and the rules for their lower links. */
import * as v from 'valibot'
import { nearest } from '../../stack/base/text/did-you-mean.ts'

export const BUILT_IN_DRIVERS = ['tun', 'tap', 'ethernet', 'wire', 'wireguard']
export const LOWER_LINKS_MAX = 32

/** The type leaves out plain names, so that comparing `driver` with a built-in name still narrows a link's type. */
export type DriverEntry = `${string}/${string}` | Readonly<Record<string, unknown>>

const isFile = (name: string): boolean => /\/|\.[cm]?[jt]s$/.test(name)

/** A word that is close to a built-in name is taken for a misspelling. As a mapping's key it is a name. */
function isDriverEntry(entry: unknown): boolean {
  if (typeof entry === 'string')
    return isFile(entry) || (entry !== '' && nearest(entry, BUILT_IN_DRIVERS) === null)
  const names = typeof entry === 'object' && !Array.isArray(entry) ? Object.keys(entry ?? {}) : []
  return names.length === 1 && !BUILT_IN_DRIVERS.includes(names[0]!)
}

export const driverEntrySchema = v.pipe(
  {
    ...v.custom<DriverEntry>(
      isDriverEntry,
      'must be a driver of your own: its name, its file, or {name: {options}}',
    ),
    expects: 'a driver of your own' as 'unknown',
  },
  v.metadata({ type: ['string', 'object'], not: { enum: BUILT_IN_DRIVERS } }),
  v.description('A driver of your own: its name, its file, or {name: {options}}'),
)

export const lowerSchema = v.pipe(
  v.array(v.string()),
  v.maxLength(LOWER_LINKS_MAX),
  v.description('Links that the driver uses, if it is a multiplexor. List them before this link'),
)

/** @param entry - checked */
export function parseDriverEntry(entry: DriverEntry): { module: string; options?: unknown } {
  if (typeof entry === 'string') return { module: entry }
  const [module, options] = Object.entries(entry)[0]!
  return { module, options: options ?? {} }
}

interface StackedLink {
  readonly name: string
  readonly driver: string
  readonly lower?: readonly string[]
}

/** The name of the first link whose driver uses this one. Such a link is not below IP. */
export const upperOf = (link: object): string | undefined => (link as { upper?: string }).upper

/** Marks each lower link, because it opens without IP and before the link that uses it. */
export const withUppers = <Link extends StackedLink>(links: Link[]): Link[] =>
  links.map(link => {
    const upper = links.find(({ lower }) => lower?.includes(link.name))?.name
    return upper === undefined ? link : { ...link, upper }
  })

interface StackedConfig {
  readonly links: readonly (StackedLink & { readonly module?: string; readonly options?: unknown })[]
  readonly modules: readonly string[]
  readonly routes: readonly { readonly link?: string | undefined; readonly via?: string | undefined }[]
}

export function checkOwnLinks(
  { links, modules, routes }: StackedConfig,
  reportError: (path: (string | number)[], message: string) => void,
): void {
  const used = new Map<string, string>()
  for (const [i, link] of links.entries()) {
    const { name, module, options, lower = [] } = link
    if (module !== undefined && options === undefined && modules.length === 0 && !isFile(module))
      reportError(
        ['links', i, 'driver'],
        `must be ${BUILT_IN_DRIVERS.join(', ')}, or a driver of your own: name its file, or list that under "modules"`,
      )
    for (const [j, other] of lower.entries()) {
      const at = links.findIndex(one => one.name === other)
      const refuse = (message: string): void => reportError(['links', i, 'lower', j], message)
      if (at < 0) refuse(`there is no link named ${other}`)
      else if (at === i) refuse('a link cannot be its own lower link')
      else if (at > i) refuse(`list the link ${other} before ${name}, which uses it`)
      else if (lower.indexOf(other) < j) refuse(`${other} is a lower link of ${name} already`)
      used.set(other, name)
    }
  }
  const reason = (name: string): string =>
    `${name} is a lower link of ${used.get(name)}, and IP does not see it`
  for (const [i, link] of links.entries()) {
    if (!used.has(link.name)) continue
    for (const [key, value] of Object.entries(link))
      if (/^(addresses|silent|mac|dhcp|slaac|eager)$/.test(key) && value && String(value) !== '')
        reportError(['links', i, key], `${reason(link.name)}: move "${key}" to ${used.get(link.name)}`)
  }
  for (const [i, { via, link = via?.split('%')[1] ?? '' }] of routes.entries())
    if (used.has(link)) reportError(['routes', i], `${reason(link)}: route over ${used.get(link)}`)
}
