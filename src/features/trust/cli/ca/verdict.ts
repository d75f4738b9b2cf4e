/** Decides whether a chain that a command shows can be trusted, and on the word of which root. */
import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { rootCertificates } from 'node:tls'
import { ROOT_FILE } from '../../../../distributed/trust/certificates/authority-files.ts'
import {
  type Certificate,
  parseCertificate,
  quoteHolder,
} from '../../../../distributed/trust/certificates/certificate.ts'
import { checkUse, trustedPath, validityError } from '../../../../distributed/trust/certificates/chain.ts'
import { encode } from '../../../../distributed/trust/certificates/der.ts'
import { CertificateError } from '../../../../distributed/trust/certificates/faults.ts'
import { readCertificates } from '../../../../distributed/trust/certificates/files.ts'
import { resolveNode } from '../../../../node/base/find-node.ts'
import { pemBlocks } from '../../../../stack/base/text/pem.ts'
import type { Invocation } from '../../../../tools/cli/command.ts'

export interface ChainVerdict {
  /** The path up to the root if there is one, otherwise the chain as it was given. */
  readonly certificates: readonly Certificate[]
  readonly isTrusted: boolean
  /** The kind of fault, as `expired`; null for a trusted chain. */
  readonly fault: string | null
  readonly text: string
}

/** Only the roots that the chain names are parsed: all of them would take a second. */
function publicRoots(chain: readonly Certificate[]): Certificate[] {
  const issuers = chain.map(({ issuer }) => encode(issuer.encoded)).filter(name => name.length > 2)
  return pemBlocks(rootCertificates.join('\n'), "Node's roots")
    .filter(({ der }) => issuers.some(name => der.includes(name)))
    .map(({ der }) => parseCertificate(der))
}

/** The file of `--root`, or else the root of the lab that `--node` belongs to. */
function rootFileOf({ args, host }: Invocation): string | undefined {
  const [given, node] = [args.string('root'), args.string('node')]
  if (given !== undefined || node === undefined) return given
  const ofLab = join(dirname(resolveNode(node, host.env)), 'trust', ROOT_FILE)
  return existsSync(ofLab) ? ofLab : undefined
}

/** @param serverName - given for the chain of a server: the name that it must contain */
export function verdictOn(
  invocation: Invocation,
  chain: readonly Certificate[],
  serverName?: string,
): ChainVerdict {
  const file = rootFileOf(invocation)
  const roots = file === undefined ? publicRoots(chain) : readCertificates(file)
  let certificates = chain
  try {
    certificates = trustedPath(chain, roots, Date.now())
    const lapse = validityError(certificates, Date.now())
    if (lapse !== null) throw lapse
    if (serverName !== undefined) checkUse(certificates, 'server', serverName)
  } catch (error) {
    if (!(error instanceof CertificateError)) throw error
    const { message, hint, fault } = error
    if (roots.length > 0)
      return { certificates, isTrusted: false, fault, text: `Not trusted: ${message}. To do: ${hint}.` }
    const text =
      'Not checked: this chain does not come from a public CA. Name the root that you trust with --root FILE.'
    return { certificates, isTrusted: false, fault: 'no-root', text }
  }
  const root = `${quoteHolder(certificates.at(-1)!)} ${file === undefined ? '(a public root)' : `of ${file}`}`
  const named = serverName === undefined ? '' : `, and it is valid for ${serverName}`
  const text = `Trusted: the signatures lead to the root ${root}, every certificate is within its time${named}. Revocation was not checked.`
  return { certificates, isTrusted: true, fault: null, text }
}
