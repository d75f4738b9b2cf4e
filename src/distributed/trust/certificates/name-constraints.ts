/** RFC 5280 §4.2.1.10: an authority may be limited to certain names. Forms that cannot be checked are refused. */
import type { GeneralName, GeneralSubtree } from '@peculiar/asn1-x509'
import { parseAddress, parsePrefix, prefixContains } from '../../../stack/base/address/address.ts'
import { type Certificate, identityOf } from './certificate.ts'
import { certificateError } from './faults.ts'
import { canonicalAddress, formOf, isNameBelow, readName } from './names.ts'

interface ConstrainedName {
  readonly form: string
  readonly text: string
  /** Null for a form that cannot be checked. With `partly`, a wildcard matches if any name that it covers matches. */
  readonly isWithin: ((base: GeneralName, partly: boolean) => boolean) | null
}

function isInDomain(name: string, domain: string, partly: boolean): boolean {
  if (partly && name === domain.replace(/^[^.]+/, '*')) return true
  return domain === '' || name === domain || name.endsWith(domain.startsWith('.') ? domain : `.${domain}`)
}

function isInPrefix(text: string, base: string): boolean {
  const [address, prefix] = [parseAddress(text), parsePrefix(base)]
  return address !== null && prefix !== null && prefixContains(prefix, address)
}

function constrainedNames(certificate: Certificate): ConstrainedName[] {
  const { subject, dnsNames, addresses, uris, otherForms, isAuthority } = certificate
  const { kind, name } = identityOf(certificate)
  // A host without alternative names is known by its common name, so the limits apply to that.
  const hosts = [...dnsNames, ...addresses, ...(kind === 'host' && !isAuthority ? [name.toLowerCase()] : [])]
  const names = hosts.map(
    (text): ConstrainedName =>
      canonicalAddress(text) === null
        ? {
            form: 'dNSName',
            text,
            isWithin: (base, partly) => isInDomain(text, base.dNSName!.toLowerCase(), partly),
          }
        : { form: 'iPAddress', text, isWithin: base => isInPrefix(text, base.iPAddress!) },
  )
  if (subject.parts.length > 0)
    names.push({
      form: 'directoryName',
      text: subject.text,
      isWithin: base => isNameBelow(subject, readName(base.directoryName!)),
    })
  const unchecked = [...otherForms, ...uris.map(() => 'uniformResourceIdentifier')]
  return [...names, ...unchecked.map(form => ({ form, text: form, isWithin: null }))]
}

/** @throws CertificateError if `authority` may not certify a name of `certificate` */
export function checkNameConstraints(authority: Certificate, certificate: Certificate): void {
  const { nameConstraints } = authority
  if (nameConstraints === null) return
  for (const { form, text, isWithin } of constrainedNames(certificate)) {
    const basesOf = (trees: readonly GeneralSubtree[] = []) =>
      Array.from(trees, ({ base }) => base).filter(base => formOf(base) === form)
    const permitted = basesOf(nameConstraints.permittedSubtrees)
    const excluded = basesOf(nameConstraints.excludedSubtrees)
    if (permitted.length + excluded.length === 0) continue
    if (isWithin === null) throw certificateError('unsupported-constraint', authority, form)
    const isPermitted = permitted.length === 0 || permitted.some(base => isWithin(base, false))
    if (!isPermitted || excluded.some(base => isWithin(base, true)))
      throw certificateError('outside-constraints', authority, text)
  }
}
