/** Decides how `bench copies --module` measures the exports of a file. */
import { StackError } from '../../../stack/base/errors.ts'
import { kindOf } from '../../../stack/checks/declaration.ts'
import type { AnyModule } from '../../../stack/streams/module.ts'

/** Payload of each datagram. It leaves room for any header within an MTU of 1,500 bytes. */
export const DATAGRAM_BYTES = 1_300

/** All but `modules` need the code at both ends, and so run between two stacks. */
export type UserCodeKind = 'modules' | 'tunnel' | 'transport' | 'datagrams'

/** What the report says about a comparison. */
export const COMPARISONS: Readonly<Record<Exclude<UserCodeKind, 'modules'>, (name: string) => string>> = {
  tunnel: name => `TCP through the tunnel ${name} is compared with TCP on the bare link, which has offloads.`,
  transport: name => `The transport ${name} is compared with the built-in TCP, which has offloads.`,
  datagrams: name =>
    `The protocol ${name} is compared with UDP. All data travels in datagrams of ${DATAGRAM_BYTES} bytes, and no file is read.`,
}

/** @returns the kind, and the first export that carries the data @throws StackError `ERR_NOT_SUPPORTED` if none does */
export function detectUserCodeKind(
  file: string,
  modules: readonly AnyModule[],
): { kind: UserCodeKind; carrier: AnyModule | null } {
  const refuse = (text: string, hint: string): never => {
    throw new StackError('ERR_NOT_SUPPORTED', text, { hint })
  }
  const ofKind = (kind: string): AnyModule[] => modules.filter(one => kindOf(one) === kind)
  const withSockets = ofKind('protocol').filter(one => 'sockets' in Reflect.get(one, 'definition'))
  const carriers = [...ofKind('driver'), ...ofKind('transport'), ...withSockets]
  const [carrier] = carriers
  if (carrier === undefined) {
    if (modules.length === 0) refuse(`${file} has no module to push`, 'try "putnext sim congestion"')
    if (ofKind('protocol').length === modules.length)
      refuse(
        `the protocol ${modules[0]!.name} carries no sockets, so there is no payload to measure`,
        `give it "sockets", or ${IN_A_LAB}`,
      )
    return { kind: 'modules', carrier: null }
  }
  if (Reflect.get(carrier, 'lower') !== undefined)
    refuse(`${carrier.name} is a multiplexor, and no tunnel`, IN_A_LAB)
  return {
    kind: kindOf(carrier) === 'driver' ? 'tunnel' : withSockets.includes(carrier) ? 'datagrams' : 'transport',
    carrier,
  }
}

export const IN_A_LAB =
  'run it in a lab under its own traffic, and count its copies with "putnext copies NODE"'
