/** `putnext journal`: inspects a store's journal without changing it. */

import { statSync } from 'node:fs'
import { dirname } from 'node:path'
import { XdrBytes } from '../../../../distributed/rpc/xdr/bytes.ts'
import { fileName, refuseIncomplete } from '../../../../distributed/store/journal/files.ts'
import { recover, recoveredEntries } from '../../../../distributed/store/journal/recover.ts'
import { readSnapshot } from '../../../../distributed/store/journal/snapshot.ts'
import {
  type Change,
  type Command,
  CommandKind,
  commandXdr,
  type Operation,
  OperationKind,
} from '../../../../distributed/store/protocol/store-types.ts'
import { describeAuthChange } from '../../../../distributed/store/users/commands.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { HostDisk } from '../../../../stack/machine/disk.ts'
import type { CommandRun } from '../../../../tools/cli/command.ts'
import { EXIT_CHECK_FAILED } from '../../../../tools/cli/exit-codes.ts'

const SHOWN = 20
const DISK = new HostDisk(null)

/** Given a journal file, returns its folder. */
const folderOf = (path: string): string =>
  statSync(path, { throwIfNoEntry: false })?.isFile() === true ? dirname(path) : path

export const journalVerify: CommandRun = async ({ args, out }) => {
  const folder = folderOf(args.required('FOLDER'))
  try {
    refuseIncomplete(folder, await DISK.list(folder))
    const found = await recover(DISK, folder, null)
    if (found.segments.length === 0) throw new StackError('ERR_DAMAGED', `${folder} has no log`)
    let snapshotBytes = 0
    if (found.snapshot !== null)
      for await (const part of readSnapshot(DISK, `${folder}/${fileName('snapshot', found.snapshot.index)}`))
        snapshotBytes += part.length
    const { owner, findings, segments, index, snapshot } = found
    const result = {
      owner,
      segments: segments.length,
      first: index.baseIndex + 1,
      last: index.lastIndex,
      snapshot,
      snapshotBytes,
      findings,
    }
    out.report(result, () => {
      const entries = result.last < result.first ? 'no entries' : `entries ${result.first} to ${result.last}`
      const saved =
        snapshot === null ? '' : `, and a snapshot of ${snapshotBytes} bytes up to entry ${snapshot.index}`
      const notes = findings.map(({ id, text }) => `\n  ${id}: ${text}`).join('')
      return `${out.style('green', 'ok')}: the store "${owner}" has ${entries} in ${segments.length} segments${saved}${notes}`
    })
    return undefined
  } catch (error) {
    if (!(error instanceof StackError) || error.code !== 'ERR_DAMAGED') throw error
    out.line(`${out.style('red', 'damaged')}: ${error.message}`)
    out.failed({
      code: error.code,
      message: error.message,
      hint: 'restore the folder from a copy; nothing in it was changed',
    })
    return EXIT_CHECK_FAILED
  }
}

export const journalInspect: CommandRun = async ({ args, out, signal }) => {
  const folder = folderOf(args.required('FOLDER'))
  const found = await recover(DISK, folder, null)
  const { index } = found
  const count = args.number('count') ?? SHOWN
  const first = Math.max(index.baseIndex + 1, args.number('from') ?? index.lastIndex - count + 1)
  const xdr = new XdrBytes()
  for await (const { at, data } of recoveredEntries(DISK, folder, found, first)) {
    if (at >= first + count || signal.aborted) break
    const text = formatEntry(xdr, data)
    out.record({ index: at, term: index.termAt(at), text }, `${at} ${text}`)
  }
}

function formatEntry(xdr: XdrBytes, data: Uint8Array): string {
  try {
    return describe(xdr.decode(commandXdr, data))
  } catch {
    return `${data.length} bytes`
  }
}

const NAMES = Object.fromEntries(
  Object.entries(CommandKind).map(([name, kind]) => [kind, name.toLowerCase()]),
)

function describe(command: Command): string {
  const name = NAMES[command.kind]
  switch (command.kind) {
    case CommandKind.CHANGE:
      return `${name} ${describeChange(command.change)}`
    case CommandKind.SEVERAL:
      return `${name} ${command.several.map(describeChange).join('; ')}`
    case CommandKind.GRANT:
      return `${name} lease ${command.grant.lease} for ${command.grant.ttlMs} ms`
    case CommandKind.REVOKE:
      return `${name} lease ${command.revoked}`
    case CommandKind.FINISH:
      return `${name} lease ${command.finished}`
    case CommandKind.COMPACT:
      return `${name} up to revision ${command.compacted}`
    case CommandKind.JUMP:
      return `${name} to revision ${command.jumped}`
    case CommandKind.PREPARE:
      return `${name} ${command.prepare.id.toHex()} ${command.prepare.change.txn.success.map(describeOperation).join(', ')}`
    case CommandKind.DECIDE:
      return `${name} ${command.decide.id.toHex()} ${command.decide.isCommitted ? 'committed' : 'aborted'}${command.decide.byHand ? ' by hand' : ''}`
    case CommandKind.COMMIT:
      return `${name} ${command.commit.id.toHex()} ${command.commit.change.txn.success.map(describeOperation).join(', ')}`
    case CommandKind.SITE:
      return `${name} ${command.site.id.toHex()} ${command.site.phase}`
    case CommandKind.FOUND:
      return `${name} cluster ${command.cluster}`
    case CommandKind.SUCCEED:
      return `${name} ${command.predecessors.join(', ') || 'no store'}`
    case CommandKind.PEOPLE:
      return `${name} ${describeAuthChange(command.people.change)}`
    default:
      return `${name} ${command.forgotten.toHex()}`
  }
}

const describeChange = ({ txn }: Change): string => txn.success.map(describeOperation).join(', ')
const keyText = (key: string): string => JSON.stringify(Buffer.from(key, 'latin1').toString())

function describeOperation(operation: Operation): string {
  if (operation.kind === OperationKind.PUT)
    return `put ${keyText(operation.put.key)} (${operation.put.value.length} bytes)`
  if (operation.kind === OperationKind.REMOVE) return `remove ${keyText(operation.remove.key)}`
  return operation.kind === OperationKind.RANGE ? `read ${keyText(operation.range.key)}` : 'a transaction'
}
