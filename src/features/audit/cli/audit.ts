/** `putnext audit show`, `verify` and `head`. */

import { existsSync, readdirSync, statSync } from 'node:fs'
import { basename, join } from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import {
  AUDIT_FILE_BYTES_MAX,
  type AuditEntry,
  entryHash,
  PROOFS,
  parseAuditFileName,
  parseEntry,
} from '../../../distributed/trust/audit/entry.ts'
import {
  type AuditCopyFile,
  type AuditReport,
  type KnownHead,
  linesOfCopy,
  verifyAudit,
} from '../../../distributed/trust/audit/verify.ts'
import { readCertificates, readPemOrDer } from '../../../distributed/trust/certificates/files.ts'
import { parseRevocationLists } from '../../../distributed/trust/certificates/revocation-list.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { printable } from '../../../stack/base/text/printable.ts'
import { readFileBytes, readTextFile } from '../../../stack/host/file/text-file.ts'
import type { AuditProof } from '../../../stack/transport/audit.ts'
import type { CommandRun, Invocation } from '../../../tools/cli/command.ts'
import { EXIT_CHECK_FAILED, EXIT_DONE, UsageError } from '../../../tools/cli/exit-codes.ts'
import { nodeClient } from '../../../tools/cli/remote/node-target.ts'
import type { AuditStatus } from '../node-audit.ts'

const HEAD_BYTES_MAX = 8 * 1024 * 1024
/** Number of entries between two chances for Ctrl-C. */
const ENTRIES_PER_TURN = 1_024

const EVIDENCE: Readonly<Record<AuditProof, string>> = {
  signed: 'signed by the requester, who cannot deny them',
  tls: 'the node vouches for a TLS certificate',
  password: 'the node vouches for a password',
  local: 'the node vouches for a user of its control socket',
  address: 'the node saw no identity, at most an address',
  node: 'acts of the node itself',
}

function readLogCopy({ args }: Invocation): { files: AuditCopyFile[]; isComplete: boolean } {
  const given = args.list('LOG')
  const isComplete = statSync(given[0]!, { throwIfNoEntry: false })?.isDirectory() === true
  if (isComplete && given.length > 1)
    throw new UsageError('each directory is a log of its own', 'name one at a time')
  const paths = isComplete
    ? readdirSync(given[0]!)
        .filter(name => parseAuditFileName(name) !== null)
        .sort()
        .map(name => join(given[0]!, name))
    : given
  if (paths.length === 0)
    throw new StackError('ERR_NOT_FOUND', `${given[0]} has no audit log`, {
      hint: 'name the directory of "audit" in the node file: its files are audit-NUMBER.jsonl',
    })
  const files = paths.map(path => ({
    name: basename(path),
    read: () => readFileBytes(path, { maxBytes: AUDIT_FILE_BYTES_MAX }),
  }))
  return { files, isComplete }
}

function formatEntry({ number, time, by, proof, action, detail = {} }: AuditEntry): string {
  const details = Object.entries(detail).map(([name, value]) => `${name}=${JSON.stringify(value)}`)
  return printable(
    [number, time.replace(/\.\d+Z$/, 'Z'), `${by} (${proof})`, [action, ...details].join(' ')].join('  '),
  )
}

export const auditShow: CommandRun = async invocation => {
  const { args, out, signal } = invocation
  const [requester, prefix, last] = [args.string('by'), args.string('action') ?? '', args.number('last')]
  const print = (entry: AuditEntry): void => {
    const { number, time, node, by, proof, action, detail = {} } = entry
    out.record({ number, time, node, by, proof, action, detail }, formatEntry(entry))
  }
  let retained: AuditEntry[] = []
  let count = 0
  for (const { location, parsed } of linesOfCopy(readLogCopy(invocation).files)) {
    if (++count % ENTRIES_PER_TURN === 0) await nextTurn(undefined, { signal })
    if (parsed === null) out.warn(`${location} is not an entry; run "putnext audit verify"`)
    const entry = parsed?.entry
    if (!entry?.action.startsWith(prefix)) continue
    if (requester !== undefined && entry.by !== requester && entry.by.replace(/^\w+:/, '') !== requester)
      continue
    if (last === undefined) print(entry)
    else if (retained.push(entry) >= 2 * last) retained = retained.slice(-last)
  }
  for (const entry of retained.slice(-(last ?? 0))) print(entry)
}

function parseHead(given: string): KnownHead {
  const [, number, hash] = /^([1-9]\d{0,14}):([0-9a-f]{64})$/.exec(given) ?? []
  if (hash !== undefined) return { number: Number(number), hash }
  const parsed = existsSync(given)
    ? parseEntry(readTextFile(given, { maxBytes: HEAD_BYTES_MAX }).trim())
    : null
  if (parsed === null)
    throw new UsageError(
      `--head ${given} is not a head`,
      'give a file that "putnext audit head" printed, or NUMBER:HASH',
    )
  return { number: parsed.entry.number, hash: entryHash(parsed.body) }
}

function formatReport(
  { node, first, head, time, proofs, lost, lapsed, revoked, tornBytes, fault }: AuditReport,
  known?: KnownHead,
): string {
  if (fault !== null) {
    const verdict = fault.kind === 'truncated' ? 'is cut off' : `was ${fault.kind}`
    const lines = [
      `entry ${fault.entry} ${verdict}: ${fault.text}${fault.place === null ? '' : ` (${fault.place})`}`,
    ]
    if (head.number > 0) lines.push(`entries ${first} to ${head.number} have valid signatures`)
    return lines.map(printable).join('\n')
  }
  return [
    `the log of ${node} is intact: entries ${first} to ${head.number}, until ${time}`,
    ...PROOFS.filter(proof => proofs[proof] > 0).map(
      proof => `${`${proofs[proof]}`.padStart(8)}  ${EVIDENCE[proof]}`,
    ),
    ...(lost > 0 ? [`actions that the node could not record: ${lost}; see its entries audit.lost`] : []),
    ...(lapsed > 0 ? [`entries that were signed while the node's certificate was not valid: ${lapsed}`] : []),
    ...(revoked.before > 0
      ? [`entries that were signed with a certificate that was revoked later: ${revoked.before}`]
      : []),
    ...(revoked.after > 0
      ? [
          `entries that were signed with a revoked certificate: ${revoked.after}, first entry ${revoked.firstAfter}; do not rely on them`,
        ]
      : []),
    ...(tornBytes > 0 ? [`the last ${tornBytes} bytes are an unfinished write, and were ignored`] : []),
    `head: ${head.number}:${head.hash}`,
    known === undefined
      ? 'without --head, entries that were cut off the end do not show'
      : `the known head, entry ${known.number}, is in it`,
  ]
    .map(printable)
    .join('\n')
}

export const auditVerify: CommandRun = async invocation => {
  const { args, out } = invocation
  const [root, head] = [args.string('root'), args.string('head')]
  if (root === undefined)
    throw new UsageError('the root certificate is missing', 'give one that you trust: --root root.crt')
  const { files, isComplete } = readLogCopy(invocation)
  const known = head === undefined ? undefined : parseHead(head)
  const revocations = args.strings('revoked').flatMap(file => parseRevocationLists(readPemOrDer(file), file))
  const report = verifyAudit(files, {
    roots: readCertificates(root),
    head: known,
    isComplete,
    revocations,
  })
  out.report(report, formatReport(report, known))
  return report.fault === null && report.revoked.after === 0 ? EXIT_DONE : EXIT_CHECK_FAILED
}

export const auditHead: CommandRun = async invocation => {
  const { node, head } = await nodeClient(invocation).json<AuditStatus>('GET', '/audit')
  invocation.out.report({ node, ...head }, head.line)
}
