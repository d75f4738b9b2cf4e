/** A certificate authority in memory, with credentials and files for any node, person or host. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  type Certificate,
  certificatesPem,
  parseCertificates,
} from '../../src/distributed/trust/certificates/certificate.ts'
import { HeldCredentials } from '../../src/distributed/trust/certificates/held-credentials.ts'
import {
  type CertificateSubject,
  certifiedKeyOf,
  type IssueOptions,
  issueKey,
  type KeyHolder,
  makeAuthority,
  makeRoot,
} from '../../src/distributed/trust/certificates/issue.ts'
import {
  makeRevocationList,
  parseRevocationList,
  type Revocation,
} from '../../src/distributed/trust/certificates/revocation-list.ts'
import type { CertifiedKey } from '../../src/distributed/trust/credentials.ts'
import { HostRandom } from '../../src/stack/base/host-random.ts'

/** `node:n1`, `person:alice` or `host:www.lab.example`; a name alone is a node's. */
export type TestHolder = string

export interface TestCertificateOptions
  extends Pick<CertificateSubject, 'groups' | 'names'>,
    Partial<IssueOptions> {}

/** The value of `trust` in a node's configuration, without `allow`. */
export interface TestTrust {
  readonly root: string
  readonly certificate: string
  readonly key: string
}

export class TestAuthority {
  readonly root: KeyHolder
  readonly authority: KeyHolder
  /** The root's certificate, as PEM. */
  readonly roots: string
  private readonly wallMs: () => number
  private readonly random = new HostRandom()
  private readonly revoked: Revocation[] = []
  private readonly given: HeldCredentials[] = []

  /** @param wallMs - time of day; give `runtime.wallMs` or a machine's in virtual time */
  constructor(wallMs: () => number = Date.now, name = 'test') {
    this.wallMs = wallMs
    // A year ago, so that tests can make certificates that have expired.
    const options = { nowMs: Math.max(0, wallMs() - 365 * 86_400_000), random: this.random }
    this.root = makeRoot(`${name} root`, options)
    this.authority = makeAuthority(this.root, `${name} authority`, options)
    this.roots = certificatesPem(this.root.chain)
  }

  /** A new key and certificate. A node's own name is always among its DNS names. */
  holder(holder: TestHolder, { groups, names = [], ...options }: TestCertificateOptions = {}): KeyHolder {
    const [, kind = 'node', name] = /^(?:(node|person|host):)?(.*)$/.exec(holder)!
    const subject = {
      kind,
      name,
      groups,
      names: kind === 'node' ? [name, ...names] : names,
    } as CertificateSubject
    return issueKey(this.authority, subject, { nowMs: this.wallMs(), random: this.random, ...options })
  }

  issue(holder: TestHolder, options?: TestCertificateOptions): CertifiedKey {
    return certifiedKeyOf(this.holder(holder, options))
  }

  /** @param holder - null for a client without a certificate */
  credentials(holder: TestHolder | null, options?: TestCertificateOptions): HeldCredentials {
    const own = holder === null ? null : this.issue(holder, options)
    const credentials = new HeldCredentials({ roots: this.root.chain, own, wallMs: this.wallMs })
    this.given.push(credentials)
    return credentials
  }

  /** For `trust` in a node's configuration, as PEM text: no files are needed. */
  config(holder: TestHolder, options?: TestCertificateOptions): TestTrust {
    const { key, chain } = this.issue(holder, options)
    return { root: this.roots, certificate: chain, key }
  }

  /** Writes `root.crt`, `NAME.crt` and `NAME.key`. @returns their paths, for `trust` or for curl */
  files(directory: string, holder: TestHolder, options?: TestCertificateOptions): TestTrust {
    const { root, certificate, key } = this.config(holder, options)
    const name = holder.replace(/^\w+:/, '')
    const write = (file: string, text: string): string => {
      writeFileSync(join(directory, file), text, { mode: 0o600 })
      return join(directory, file)
    }
    return {
      root: write('root.crt', root),
      certificate: write(`${name}.crt`, certificate),
      key: write(`${name}.key`, key),
    }
  }

  /** Revokes a certificate, at once for all results of {@link credentials} so far. @returns the list, as DER */
  revoke({ chain }: Pick<CertifiedKey, 'chain'>): Uint8Array {
    const nowMs = this.wallMs()
    this.revoked.push({ serial: parseCertificates(chain)[0]!.serial, atMs: nowMs })
    const der = makeRevocationList(this.authority, this.revoked, { nowMs, number: this.revoked.length })
    for (const one of this.given) one.replaceRevocations(parseRevocationList(der), this.authority.chain)
    return der
  }
}

/** A chain as a peer sends it, for `Credentials.verify`. */
export const derOf = (chain: string | readonly Certificate[]): Uint8Array[] =>
  (typeof chain === 'string' ? parseCertificates(chain) : chain).map(({ der }) => der)
