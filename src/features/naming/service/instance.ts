/** A service instance, in the form that programs use and the form that the store keeps. */

import type { XdrBytes } from '../../../distributed/rpc/xdr/bytes.ts'
import { parseAddress } from '../../../stack/base/address/address.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { isLabel, isServiceName, SERVICE_LETTERS_MAX } from './limits.ts'
import { ADDRESSES, type Health, storedEntryXdr, TEXT_BYTES, TEXTS } from './naming-types.ts'

/**
 * Health of an instance: `well` is healthy, and `ill` is unhealthy. An instance that is `leaving` finishes its current
 * work, and gets no new work.
 */
export type InstanceHealth = 'well' | 'ill' | 'leaving'

/** One registered instance of a service, with the addresses and port at which clients reach it. */
export interface Instance {
  /** Service name, a DNS label such as `web`. */
  readonly service: string
  /** Instance name, a DNS label that is unique within the service. */
  readonly name: string
  /** The instance's IPv4 and IPv6 addresses. */
  readonly addresses: readonly string[]
  readonly port: number
  readonly protocol: 'tcp' | 'udp'
  /** Share of traffic relative to other instances of the same priority; 0 for a spare instance. */
  readonly weight: number
  /** Instances with priority 0 come first. */
  readonly priority: number
  readonly health: InstanceHealth
  /** Extra text that is published with the instance. */
  readonly text: Readonly<Record<string, string>>
  /** Grows with each registration of this name, to distinguish a new instance from an earlier one. */
  readonly number: bigint
}

/** The description given when an instance is registered. */
export type InstanceFields = Omit<Instance, 'number'>

const HEALTHS: readonly InstanceHealth[] = ['well', 'ill', 'leaving']
const UINT16_MAX = 65_535
const TEXT_NAME = /^[\x20-\x3c\x3e-\x7e]{1,63}$/

function refuse(label: string, hint?: string): never {
  throw new StackError('ERR_BAD_ARGUMENT', label, hint === undefined ? {} : { hint })
}

/** @throws StackError `ERR_BAD_ARGUMENT` */
export function checkLabel(text: unknown, label: string, lettersMax = 63): asserts text is string {
  if (!isLabel(text))
    refuse(
      `the name of ${label} is a label of DNS, not ${JSON.stringify(text)}`,
      `use 1 to ${lettersMax} lower-case letters, digits and hyphens, as in "web-1"`,
    )
}

/** @throws StackError `ERR_BAD_ARGUMENT` */
export function checkServiceName(text: unknown): asserts text is string {
  checkLabel(text, 'a service', SERVICE_LETTERS_MAX)
  if (!isServiceName(text))
    refuse(
      `the name of a service has at most ${SERVICE_LETTERS_MAX} letters, and this one ${text.length}`,
      'DNS puts "_" in front of it, and has room for 63',
    )
}

/** @throws StackError `ERR_BAD_ARGUMENT` */
export function checkInstanceFields(given: InstanceFields): void {
  const { service, name, addresses, port, protocol, weight, priority, health, text } = given
  checkServiceName(service)
  if (name === '') refuse(`an instance of ${service} needs a name`, 'as in { name: "w1" }')
  checkLabel(name, 'an instance')
  const isList = Array.isArray(addresses) && addresses.length > 0 && addresses.length <= ADDRESSES
  if (!isList)
    refuse(`${service}/${name} needs 1 to ${ADDRESSES} addresses`, 'as in { addresses: ["10.0.0.5"] }')
  for (const address of addresses)
    if (typeof address !== 'string' || address.includes('%') || parseAddress(address) === null)
      refuse(
        `${JSON.stringify(address)} is not an address that others can use`,
        'give IPv4 or IPv6, without a zone',
      )
  if (!isUint16(port) || port === 0) refuse(`a port is a whole number from 1 to ${UINT16_MAX}, not ${port}`)
  if (protocol !== 'tcp' && protocol !== 'udp') refuse(`a protocol is "tcp" or "udp", not ${protocol}`)
  for (const [label, number] of Object.entries({ weight, priority }))
    if (!isUint16(number)) refuse(`a ${label} is a whole number from 0 to ${UINT16_MAX}, not ${number}`)
  if (!HEALTHS.includes(health)) refuse(`health is one of ${HEALTHS.join(', ')}, not ${health}`)
  checkText(text)
}

const isUint16 = (value: unknown): boolean =>
  Number.isInteger(value) && Number(value) >= 0 && Number(value) <= UINT16_MAX

/** Maximum size of one text entry, in bytes. DNS carries each as a single `name=value` string. */
const TEXT_STRING_BYTES = Math.min(255, TEXT_BYTES)

function checkText(text: InstanceFields['text']): void {
  const entries = Object.entries(text)
  if (entries.length > TEXTS) refuse(`an instance has at most ${TEXTS} texts, and this one ${entries.length}`)
  for (const [name, value] of entries) {
    if (!TEXT_NAME.test(name))
      refuse(`${JSON.stringify(name)} names no text`, 'use 1 to 63 ASCII characters without "="')
    if (typeof value !== 'string' || Buffer.byteLength(`${name}=${value}`) > TEXT_STRING_BYTES)
      refuse(`the text "${name}" is a string of ${TEXT_STRING_BYTES} bytes at most, with its name`)
  }
}

export function encodeInstance(xdr: XdrBytes, given: InstanceFields): Uint8Array {
  const { addresses, port, protocol, weight, priority, health, text } = given
  const texts = Object.entries(text).map(([name, value]) => ({ name, value }))
  const entry = {
    addresses,
    port,
    isUdp: protocol === 'udp',
    weight,
    priority,
    texts,
    health: HEALTHS.indexOf(health) as Health,
  }
  return xdr.encode(storedEntryXdr, { format: 1, entry })
}

/** @returns null if this version cannot read it */
export function readInstance(
  xdr: XdrBytes,
  parsed: { readonly service: string; readonly name: string; readonly number: bigint },
  value: Uint8Array,
): Instance | null {
  try {
    const { texts, isUdp, health, ...rest } = xdr.decode(storedEntryXdr, value).entry
    return {
      ...rest,
      ...parsed,
      protocol: isUdp ? 'udp' : 'tcp',
      health: HEALTHS[health] ?? 'ill',
      text: Object.fromEntries(texts.map(({ name, value: text }) => [name, text])),
    }
  } catch {
    return null
  }
}
