/** Decides whether a user's protocol takes the place of the built-in TCP or UDP. */
import { StackError } from '../../base/errors.ts'
import { IPPROTO_TCP, IPPROTO_UDP } from '../../base/wire.ts'
import type { KindName } from '../../checks/kinds.ts'
import type { Runtime } from '../../streams/runtime.ts'
import type { ProtocolHost, Replaceable, Replacements } from '../../transport/custom.ts'
import type { TransportDefinition } from './types.ts'

const REPLACEABLE = [
  { place: 'tcp', ip: IPPROTO_TCP, kind: 'transport', call: 'defineTransport' },
  { place: 'udp', ip: IPPROTO_UDP, kind: 'protocol', call: 'defineProtocol' },
] as const

/** Devices, filters and peers all read protocol 6 as TCP. */
function checkTcpHeader({
  name,
  headerBytes,
  optionBytes,
  checksumAt,
  pseudoHeader,
}: Partial<TransportDefinition>): void {
  if (headerBytes === 16 && optionBytes !== undefined && checksumAt === 12 && pseudoHeader === true) return
  throw new StackError(
    'ERR_BAD_CONFIG',
    `${name}: protocol 6 needs TCP's header, so give it headerBytes: 16, optionBytes, checksumAt: 12 and pseudoHeader: true`,
  )
}

/**
 * @returns the built-in protocol that the definition replaces on this stack, or null; `unused` if the node has
 * chosen another for the number
 * @throws StackError if the definition and the key `replace` disagree
 */
export function replacedProtocol(
  { replace, hasChosen, installed }: ProtocolHost,
  given: KindName,
  definition: Pick<TransportDefinition, 'name' | 'over'> & Partial<TransportDefinition>,
): Replaceable | 'unused' | null {
  const { name, over } = definition
  const claimed = REPLACEABLE.find(({ ip }) => 'ip' in over && over.ip === ip)
  const named = REPLACEABLE.find(({ place }) => replace[place] === name)
  const wanted = named ?? claimed
  if (wanted === undefined) {
    if (!('udp' in over) || replace.udp === undefined || installed.has(replace.udp)) return null
    const text = `${name} runs over UDP, which the key "replace" gives to ${replace.udp}`
    const hint = `list the file of ${replace.udp} before that of ${name} under "modules"`
    throw new StackError('ERR_BAD_CONFIG', text, { hint })
  }
  const { place, ip, kind, call } = wanted
  const builtIn = `the built-in ${place.toUpperCase()}`
  const onlyFitting = `only a definition from ${call} with over: { ip: ${ip} } can replace ${builtIn}`
  if (named === undefined) {
    if (hasChosen && given === kind) return 'unused'
    const remedy = `to take its place, give the node "replace: {${place}: ${name}}"`
    throw new StackError(
      'ERR_ADDR_IN_USE',
      given === kind
        ? `${name}: IP protocol ${ip} is taken by ${builtIn}; ${remedy}`
        : `${name}: IP protocol ${ip} is taken; with the key "replace", ${onlyFitting}`,
    )
  }
  if (named !== claimed || given !== kind) throw new StackError('ERR_BAD_CONFIG', `${name}: ${onlyFitting}`)
  if (place === 'tcp') checkTcpHeader(definition)
  else if (!('sockets' in definition))
    throw new StackError('ERR_BAD_CONFIG', `${name}: to replace UDP, it needs "sockets: { headerBytes: 4 }"`)
  return place
}

/** Why a transport does not run. The web UI knows the event by these words, since an event has no other data. */
export const NOT_CHOSEN = 'the key "replace" does not name it'

/** An empty key, or one naming an alternative, is a choice. One naming only the other protocol may be an oversight. */
export function reportUnused(
  runtime: Runtime,
  replace: Replacements,
  { name, over }: Pick<TransportDefinition, 'name' | 'over'>,
): void {
  const { place } = REPLACEABLE.find(({ ip }) => 'ip' in over && over.ip === ip)!
  const running = replace[place] ?? `the built-in ${place.toUpperCase()}`
  const mayBeForgotten = replace[place] === undefined && Object.keys(replace).length > 0
  const text = `${name} does not run: ${NOT_CHOSEN}, so the node uses ${running}`
  runtime.event(mayBeForgotten ? 'warn' : 'info', 'module.unused', text)
}

/** The key `replace` that a node needs in order to run this definition; undefined if it needs none. */
export function replacementBy({
  name,
  over,
}: Pick<TransportDefinition, 'name' | 'over'>): Replacements | undefined {
  const found = REPLACEABLE.find(({ ip }) => 'ip' in over && over.ip === ip)
  return found && { [found.place]: name }
}
