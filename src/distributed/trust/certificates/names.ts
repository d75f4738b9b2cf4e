/** The names in certificates and requests: the subject, and the alternative names that peers check. */

import {
  AttributeTypeAndValue,
  AttributeValue,
  GeneralName,
  Name,
  RelativeDistinguishedName,
  SubjectAlternativeName,
} from '@peculiar/asn1-x509'
import {
  addressBytes,
  formatAddress,
  fromV4Word,
  isMapped,
  parseAddress,
} from '../../../stack/base/address/address.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { printable } from '../../../stack/base/text/printable.ts'

const COMMON_NAME = '2.5.4.3'
const UNIT = '2.5.4.11'
const SHORT_NAMES: Readonly<Record<string, string>> = {
  [COMMON_NAME]: 'CN',
  [UNIT]: 'OU',
  '2.5.4.6': 'C',
  '2.5.4.7': 'L',
  '2.5.4.8': 'ST',
  '2.5.4.10': 'O',
  '0.9.2342.19200300.100.1.25': 'DC',
  '1.2.840.113549.1.9.1': 'emailAddress',
}

export interface DistinguishedName {
  /** For display, as `OU=admins, CN=alice`. */
  readonly text: string
  readonly commonName: string | null
  readonly units: readonly string[]
  /** One string per component, equal for components that match (RFC 5280 §7.1). */
  readonly parts: readonly string[]
  /** The name as it was encoded, for the certificates that its holder signs. @internal */
  readonly encoded: Name
}

export interface AlternativeNames {
  /** In lower case. */
  readonly dnsNames: readonly string[]
  readonly addresses: readonly string[]
  readonly uris: readonly string[]
  /** Forms of the remaining names, as `rfc822Name`. */
  readonly otherForms: readonly string[]
}

export function readName(encoded: Name): DistinguishedName {
  const components = Array.from(encoded, component =>
    Array.from(component, ({ type, value }) => ({ type, value: printable(value.toString()) })),
  )
  const all = components.flat()
  const valuesOf = (id: string) => all.filter(({ type }) => type === id).map(({ value }) => value)
  return {
    text: all.map(({ type, value }) => `${SHORT_NAMES[type] ?? type}=${value}`).join(', '),
    commonName: valuesOf(COMMON_NAME).at(-1) ?? null,
    units: valuesOf(UNIT),
    parts: components.map(one => JSON.stringify(one).toLowerCase().replace(/ +/g, ' ')),
    encoded,
  }
}

export const isNameBelow = (name: DistinguishedName, base: DistinguishedName): boolean =>
  base.parts.every((part, at) => part === name.parts[at])

export const isSameName = (a: DistinguishedName, b: DistinguishedName): boolean =>
  a.parts.length === b.parts.length && isNameBelow(a, b)

export function makeName(commonName: string | null, units: readonly string[] = []): Name {
  const component = (type: string, utf8String: string) =>
    new RelativeDistinguishedName([
      new AttributeTypeAndValue({ type, value: new AttributeValue({ utf8String }) }),
    ])
  const last = commonName === null ? [] : [component(COMMON_NAME, commonName)]
  return new Name([...units.map(unit => component(UNIT, unit)), ...last])
}

/** The field that is set in a name of any form, as `dNSName`. */
export const formOf = (name: GeneralName): string =>
  Object.entries(name).find(([, value]) => value !== undefined)?.[0] ?? 'unknown'

export function readAlternativeNames(encoded: readonly GeneralName[] | null): AlternativeNames {
  const names = Array.from(encoded ?? [])
  const known = ['dNSName', 'iPAddress', 'uniformResourceIdentifier']
  return {
    dnsNames: names.flatMap(name => name.dNSName ?? []).map(name => printable(name).toLowerCase()),
    addresses: names.flatMap(name => name.iPAddress ?? []).map(text => canonicalAddress(text) ?? 'invalid'),
    uris: names.flatMap(name => name.uniformResourceIdentifier ?? []).map(printable),
    otherForms: names.map(formOf).filter(form => !known.includes(form)),
  }
}

/** The one spelling of an address, without zone or brackets; null for any other text. */
export function canonicalAddress(text: string): string | null {
  const address = parseAddress(text.replace(/^\[(.*)\]$/, '$1').split('%', 1)[0]!)
  if (address === null) return null
  const [w0, w1, w2, w3] = address.words
  return formatAddress(isMapped(w0, w1, w2) ? fromV4Word(w3) : address)
}

const DNS_NAME = /^(?=.{1,253}$)(?:\*\.)?(?:[a-z0-9_-]{1,63}\.)*(?!\d+$)[a-z0-9_-]{1,63}$/i

/** True if a certificate can be issued for this DNS name or address. */
export const isCertifiable = (name: string): boolean => canonicalAddress(name) !== null || DNS_NAME.test(name)

/**
 * @param names - DNS names and addresses @throws StackError `ERR_BAD_ARGUMENT`
 */
export function makeAlternativeNames(
  names: readonly string[],
  uris: readonly string[] = [],
): SubjectAlternativeName {
  const unique = new Set(names.map(name => canonicalAddress(name) ?? name.toLowerCase()))
  const hosts = [...unique].map(name => {
    if (!isCertifiable(name))
      throw new StackError(
        'ERR_BAD_ARGUMENT',
        `${JSON.stringify(name)} is neither a DNS name nor an address`,
        {
          hint: 'write it as www.lab.example or 10.77.1.2, without port or prefix length',
        },
      )
    if (canonicalAddress(name) === null) return new GeneralName({ dNSName: name })
    const bytes = Buffer.from(addressBytes(name))
    // The library reads IPv6 only as groups of hexadecimal digits.
    return new GeneralName({
      iPAddress: bytes.length === 4 ? name : bytes.toString('hex').match(/.{4}/g)!.join(':'),
    })
  })
  return new SubjectAlternativeName([
    ...hosts,
    ...uris.map(uri => new GeneralName({ uniformResourceIdentifier: uri })),
  ])
}

/** RFC 9525 §6.3: only alternative names count, and a wildcard stands for exactly the first label. */
export function coversName({ dnsNames, addresses }: AlternativeNames, name: string): boolean {
  const address = canonicalAddress(name)
  if (address !== null) return addresses.includes(address)
  const wanted = name.toLowerCase().replace(/\.$/, '')
  return dnsNames.includes(wanted) || dnsNames.includes(wanted.replace(/^[^.]+(?=\.[^.]+\.)/, '*'))
}
