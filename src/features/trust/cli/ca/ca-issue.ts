/** `putnext ca issue`. */

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import {
  holderFiles,
  ROOT_FILE,
  readAuthority,
  type StoredAuthority,
  writeCertificates,
  writeKeyHolder,
} from '../../../../distributed/trust/certificates/authority-files.ts'
import type { Certificate } from '../../../../distributed/trust/certificates/certificate.ts'
import { readCertificates, readPemOrDer } from '../../../../distributed/trust/certificates/files.ts'
import {
  BACKDATE_MS,
  type CertificateSubject,
  DAY_MS,
  issueCertificate,
} from '../../../../distributed/trust/certificates/issue.ts'
import { newKey } from '../../../../distributed/trust/certificates/keys.ts'
import { isCertifiable } from '../../../../distributed/trust/certificates/names.ts'
import { parseRequest } from '../../../../distributed/trust/certificates/request.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { HostRandom } from '../../../../stack/base/host-random.ts'
import { timeText } from '../../../../stack/base/text/quantities.ts'
import type { CommandRun, Invocation } from '../../../../tools/cli/command.ts'
import { UsageError } from '../../../../tools/cli/exit-codes.ts'

/** Longer than the authority service's day, since these certificates are renewed by hand. */
const LIFETIME_MS = 90 * DAY_MS

export const caIssue: CommandRun = async invocation => {
  const { args, out } = invocation
  const subject = parseSubject(invocation)
  const { roots, authority, nowMs } = await loadAuthority(invocation)
  const requestFile = args.string('request')
  const request = requestFile === undefined ? null : parseRequest(readPemOrDer(requestFile), requestFile)
  const key = request?.publicKey ?? newKey()
  const lifetimeMs = args.number('lifetime') ?? LIFETIME_MS
  const chain = issueCertificate(authority, key, subject, { nowMs, random: new HostRandom(), lifetimeMs })
  const { serial, untilMs, dnsNames, addresses } = chain[0]!
  const names = [...dnsNames, ...addresses]

  const directory = args.string('output') ?? '.'
  const root = join(directory, ROOT_FILE)
  const files = holderFiles(directory, subject.name.replace('*', '_').replaceAll(':', '-'))
  if (files.certificate === root || isAuthorityFile(files.certificate))
    throw new UsageError(
      `${files.certificate} is the file of a CA`,
      'choose another name, or another --output',
    )
  const written = request === null ? [files.certificate, files.key] : [files.certificate]
  const hasRoot = existsSync(root) && isSame(readCertificates(root), roots)
  const taken = [...written, ...(hasRoot ? [] : [root])].find(existsSync)
  if (taken !== undefined && !args.flag('force'))
    throw new StackError('ERR_ALREADY', `${taken} ${taken === root ? 'holds another root' : 'exists'}`, {
      hint: '--force replaces it; --output chooses another directory',
    })
  if (!hasRoot) writeCertificates(root, roots)
  if (request === null) writeKeyHolder(files, { key, chain })
  else writeCertificates(files.certificate, chain)

  const left = [...(request?.dnsNames ?? []), ...(request?.addresses ?? [])].filter(
    one => !names.includes(one),
  )
  if (taken === files.certificate)
    out.warn(
      'copies of the replaced certificate stay valid: to end them, run "ca revoke", and then issue again',
    )
  if (left.length > 0)
    out.warn(`the request also asks for ${left.join(', ')}: add them with --for, if they are right`)
  if (untilMs + 1_000 < nowMs + lifetimeMs) out.warn('it ends early, with its CA: see "ca init --renew"')
  const keyFile = request === null ? files.key : 'KEY'
  const use =
    subject.kind === 'node'
      ? `in its node file:  trust: { root: ${root}, certificate: ${files.certificate}, key: ${keyFile} }`
      : `for curl or etcdctl:  --cacert ${root} --cert ${files.certificate} --key ${keyFile}`
  out.report(
    {
      ...subject,
      names,
      serial,
      untilMs,
      root,
      certificate: files.certificate,
      key: request === null ? files.key : null,
    },
    `${subject.kind} ${subject.name}${names.length > 0 ? `, for ${names.join(', ')}` : ''}, until ${timeText(untilMs)}\n${use}`,
  )
}

const isSame = (a: readonly Certificate[], b: readonly Certificate[]): boolean =>
  b.every(one => a.some(({ fingerprint }) => fingerprint === one.fingerprint))

function isAuthorityFile(path: string): boolean {
  try {
    return readCertificates(path)[0]!.isAuthority
  } catch {
    return false
  }
}

export const KINDS = ['node', 'person', 'host'] as const

function parseSubject({ args }: Invocation): CertificateSubject {
  const [word, name] = [args.required('KIND'), args.required('NAME')]
  const kind = KINDS.find(known => known === word)
  if (kind === undefined)
    throw new UsageError(`"${word}" is not a kind of certificate holder`, 'write node, person or host')
  const listOption = (option: string) =>
    args.strings(option).flatMap(text => text.split(',').map(one => one.trim()))
  const names = listOption('for')
  if (kind === 'person' && names.length > 0)
    throw new UsageError(
      "a user's certificate cannot be used by a server",
      'leave out --for, or issue for a host',
    )
  return {
    kind,
    name,
    groups: listOption('group'),
    names: kind === 'node' && isCertifiable(name) ? [name, ...names] : names,
  }
}

async function loadAuthority({
  args,
  host,
}: Invocation): Promise<StoredAuthority & { readonly nowMs: number }> {
  const lab = args.string('lab')
  if (lab === undefined) return { ...readAuthority(args.string('ca') ?? 'ca'), nowMs: Date.now() }
  if (args.string('ca') !== undefined) throw new UsageError('--ca and --lab exclude each other')
  const { readLabAuthority } = await import('../../lab/lab-authority.ts')
  const { hasVirtualTime, ...stored } = readLabAuthority(lab, host.env)
  // Virtual time has its own calendar, which began when the lab's authority was made.
  return { ...stored, nowMs: hasVirtualTime ? stored.authority.chain[0]!.fromMs + BACKDATE_MS : Date.now() }
}
