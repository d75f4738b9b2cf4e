/** The keys `protocols` and `replace` of a node file, and the list of what needs the built-in TCP or UDP. */
import * as v from 'valibot'
import { needsBuiltIn, type Replaceable, type Replacements } from '../../stack/transport/custom.ts'

const replacement = (text: string) =>
  v.optional(v.pipe(v.string('must be the name in its definition'), v.description(text)))

export const protocolsSchema = v.pipe(
  v.record(v.string(), v.record(v.string(), v.unknown(), 'must be a map of options')),
  v.description('Options of the protocols and transports from `modules`, by name. A change needs a restart'),
)

export const replaceSchema = v.pipe(
  v.strictObject({
    tcp: replacement('Name of a transport with over: { ip: 6 }'),
    udp: replacement('Name of a protocol with over: { ip: 17 }'),
  }),
  v.description(
    "Protocols from `modules` that carry the node's sockets in place of the built-in ones. A change needs a restart",
  ),
)

interface ReplacingConfig {
  readonly replace?: Replacements | undefined
  readonly kind: string
  readonly processors?: number | 'auto' | undefined
  readonly guard?: number | false | undefined
  readonly tcp: object
  readonly autopush: object
  readonly links: readonly object[]
}

/** Reports the keys that need a built-in protocol which the file replaces. */
export function checkReplaced(
  config: ReplacingConfig,
  reportError: (path: (string | number)[], message: string) => void,
): void {
  const { replace = {} } = config
  const needs = (protocol: Replaceable, ...path: (string | number)[]): void => {
    if (replace[protocol] !== undefined)
      reportError(
        path,
        needsBuiltIn(`the key "${path[0] === 'links' ? path.at(-1) : path[0]}"`, protocol, replace).message,
      )
  }
  if (config.kind === 'switch' && Object.keys(replace).length > 0)
    reportError(['replace'], 'a switch has no TCP or UDP')
  if ((config.processors ?? 1) !== 1) for (const one of ['tcp', 'udp'] as const) needs(one, 'processors')
  for (const setting of Object.keys(config.tcp)) needs('tcp', 'tcp', setting)
  // A DHCP client has no address yet, so it writes its packets itself.
  for (const [i, link] of config.links.entries())
    if ('dhcp' in link && link.dhcp) needs('udp', 'links', i, 'dhcp')
  for (const [protocol, name] of Object.entries(replace))
    if (name !== undefined && name !== protocol && Object.hasOwn(config.autopush, name))
      reportError(
        ['autopush', name],
        `the sockets of ${name} have the driver ${protocol}, so write "${protocol}"`,
      )
  if (typeof config.guard === 'number') needs('tcp', 'guard')
}
