/** `putnext node join`. A code works only once, so all that can fail here is checked before it is sent. */

import { accessSync, constants, existsSync, mkdirSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import { type Document, isMap, parseDocument } from 'yaml'
import { holderFiles, ROOT_FILE } from '../../../../distributed/trust/certificates/authority-files.ts'
import { identityOf, parseCertificates } from '../../../../distributed/trust/certificates/certificate.ts'
import { readCertificates } from '../../../../distributed/trust/certificates/files.ts'
import { resolveNode } from '../../../../node/base/find-node.ts'
import { stateDirectory } from '../../../../node/base/state-dir.ts'
import { ControlClient } from '../../../../node/control/client.ts'
import { machineSockets } from '../../../../node/network/machine-sockets.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { timeText } from '../../../../stack/base/text/quantities.ts'
import { readTextFile } from '../../../../stack/host/file/text-file.ts'
import { replaceFile, replaceFiles, writeError } from '../../../../stack/host/file/write-file.ts'
import type { CommandRun, Invocation } from '../../../../tools/cli/command.ts'
import { UsageError } from '../../../../tools/cli/exit-codes.ts'
import { rootFingerprint } from '../../../shared/cli/remote/root-fingerprint.ts'
import type { JoinedFiles } from '../../control-authority.ts'
import { joinedPaths } from '../../lab/lab-renewal.ts'
import { type JoinRequest, joinAuthority } from '../../service/authority/client/join.ts'
import { readJoinCode } from './join-code.ts'

/** Longest wait for a node that joins, in ms: each of its seven requests may take ten seconds. */
const JOIN_MS = 75_000

export const nodeJoin: CommandRun = async invocation => {
  const { args, out } = invocation
  const request = requestOf(invocation)
  const file = args.string('file')
  const document = file === undefined ? null : readNodeFile(file)
  const inLab = file === undefined ? labTargetOf(invocation) : null
  const directory = args.string('output') ?? inLab?.directory ?? dirname(file ?? '.')
  const root = join(directory, ROOT_FILE)
  const hasRoot = existsSync(root) && readCertificates(root).some(one => one.fingerprint === request.root)
  if (!hasRoot && existsSync(root) && !args.flag('force'))
    throw new StackError(
      'ERR_ALREADY',
      `${root} contains a root certificate that does not have this fingerprint`,
      {
        hint: '--force replaces it; --output chooses another directory',
      },
    )
  checkWritable(directory, file)

  const joined = await joinThrough(invocation, request)
  const certificate = parseCertificates(joined.chain)[0]!
  const { name, groups, serial, untilMs } = identityOf(certificate)
  // No name may lead to the files of a root or an authority, or out of the directory.
  const files = holderFiles(directory, /^(root|authority)$|[^\w.-]/.test(name) ? 'node' : name)
  if (!hasRoot) replaceFile(root, joined.root, 0o644)
  replaceFiles([
    [files.key, joined.key, 0o600],
    [files.certificate, joined.chain, 0o644],
  ])

  const label = (path: string): string => (file === undefined ? resolve(path) : relative(dirname(file), path))
  const trust = {
    root: label(root),
    certificate: label(files.certificate),
    key: label(files.key),
    authority: request.authority,
  }
  if (document !== null) {
    if (document.get('name') !== name)
      out.warn(`${file} and the code name different nodes: peers will see it as ${name}`)
    for (const [key, value] of Object.entries(trust)) document.setIn(['trust', key], value)
    replaceFile(file!, document.toString({ lineWidth: 0 }))
  }
  if (inLab !== null) replaceFile(inLab.file, JSON.stringify(trust), 0o644)
  const names = [...certificate.dnsNames, ...certificate.addresses]
  const entries = Object.entries(trust).map(([key, value]) => `${key}: ${JSON.stringify(value)}`)
  const inFile =
    file === undefined
      ? `add this to its node file, and start it:\ntrust: { ${entries.join(', ')} }`
      : `${file} has "trust" now: it applies from the node's next start`
  const next = inLab === null ? inFile : `it applies after: putnext lab fault restart ${args.string('node')}`
  out.report(
    { name, groups, names, serial, untilMs, trust },
    `joined as node ${name}, for ${names.join(', ')}, until ${timeText(untilMs)}\n${next}`,
  )
}

/** @returns null unless --node names a node of a lab, which has no node file to edit */
function labTargetOf({ args, host }: Invocation): ReturnType<typeof joinedPaths> | null {
  const node = args.string('node')
  if (node === undefined) return null
  const control = resolveNode(node, host.env)
  return dirname(dirname(control)) === stateDirectory(host.env) ? joinedPaths(control) : null
}

function requestOf({ args, host }: Invocation): JoinRequest {
  const [root, code] = [args.string('root'), readJoinCode(args, host)]
  const hint = '"putnext ca code NAME" on the machine of the CA prints the whole command'
  if (root === undefined)
    throw new UsageError('--root is missing: without it, any server could pose as the CA', hint)
  if (code === undefined) throw new UsageError('--code is missing', hint)
  return { authority: args.required('ADDRESS'), root: rootFingerprint(root), code }
}

function readNodeFile(file: string): Document {
  // With this schema all values are text, so that 007 is written back as 007.
  const document = parseDocument(readTextFile(file), { schema: 'failsafe' })
  const isUsable = isMap(document.contents) && (!document.has('trust') || isMap(document.get('trust')))
  if (document.errors.length === 0 && isUsable) return document
  throw new StackError('ERR_BAD_CONFIG', `"trust" cannot be added to ${file}`, {
    hint: `"putnext node run ${file} --dry-run" shows its mistakes`,
  })
}

function checkWritable(directory: string, file: string | undefined): void {
  for (const path of file === undefined ? [directory] : [directory, file])
    try {
      mkdirSync(directory, { recursive: true })
      accessSync(path, constants.W_OK)
    } catch (error) {
      throw writeError(path, error)
    }
}

async function joinThrough({ args, host, signal }: Invocation, request: JoinRequest): Promise<JoinedFiles> {
  const node = args.string('node')
  if (node !== undefined)
    return new ControlClient(resolveNode(node, host.env), JOIN_MS)
      .refusingOld()
      .interruptedBy(signal)
      .json('POST', '/join', request)
  await using sockets = machineSockets()
  return await joinAuthority(sockets, request, signal)
}
