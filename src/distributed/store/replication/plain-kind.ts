/** Makes a `PlainState` fit for a `ReplicaSupervisor`, and restores it from its files. */
import { StackError } from '../../../stack/base/errors.ts'
import type { Journal } from '../journal/journal.ts'
import { isCommand } from '../raft/members.ts'
import { RECORD_MARK, type ReplicaRecord, readRecord } from './group-record.ts'
import { PlainReplica, type ResultOf } from './plain-replica.ts'
import type { PlainKindOptions, PlainLog, PlainState, ReplicatedKind } from './replicated-state.ts'

export function plainKind<State extends PlainState<unknown>>(
  given: PlainKindOptions<State>,
): ReplicatedKind<PlainReplica<State>> {
  const { identity, restore, describe, ...kind } = given
  return {
    ...kind,
    describe: command =>
      command[0] === RECORD_MARK ? { text: `the ${kind.wording.noun}'s number` } : describe(command),
    membersIn: part => readRecord(part)?.members ?? null,
    async restore(journal, options) {
      const first = await firstRecord(journal)
      const record = first && ownRecord(first, identity, options.folder)
      let replica: PlainReplica<State>
      let savedBytes = 0
      async function* parts(): AsyncGenerator<Uint8Array> {
        savedBytes = 0
        for await (const part of journal.readSnapshot()) {
          const isHead = savedBytes === 0
          savedBytes += part.length
          if (!isHead) yield part
        }
      }
      const isSaved = journal.snapshot !== null
      const plain = await restore(
        isSaved ? parts() : null,
        lazyLog(() => replica),
      )
      // The code that wrote the covered entries may be gone. Drop them before the log reads its entries into memory.
      if (isSaved && plain.supersededUpTo !== undefined) await journal.compact()
      const cluster = record?.cluster ?? 0n
      return {
        members: record?.members ?? null,
        cluster,
        join(log, onDistrust) {
          // An entry's id counts only once it is committed.
          const saved = { plain, identity, cluster: isSaved ? cluster : 0n, savedBytes, onDistrust }
          replica = new PlainReplica(log, options, saved)
          return replica
        },
      }
    },
  }
}

/** The first part of the snapshot, or else the first command; null if the journal has neither. */
async function firstRecord(journal: Journal): Promise<Uint8Array | null> {
  if (journal.snapshot !== null) for await (const part of journal.readSnapshot()) return part
  for await (const { data } of journal.read(undefined, false)) if (isCommand(data)) return data
  return null
}

function ownRecord(bytes: Uint8Array, identity: string, folder: string): ReplicaRecord {
  const record = readRecord(bytes)
  if (record?.identity === identity) return record
  const found = record?.identity ?? 'a store, or of something else'
  throw new StackError('ERR_CONFLICT', `${folder} has the data of ${found}, not of ${identity}`, {
    hint: 'give each its own directory',
  })
}

/** A state is restored before its log exists, so it gets this view. */
const lazyLog = <State extends PlainState<unknown>>(
  replica: () => PlainReplica<State>,
): PlainLog<ResultOf<State>> => ({
  get cluster() {
    return replica().cluster
  },
  get level() {
    return replica().level
  },
  get isLeading() {
    return replica().isLeading
  },
  get committedIndex() {
    return replica().committedIndex
  },
  commandAt: index => replica().commandAt(index),
  propose: command => replica().propose(command),
  confirm: () => replica().confirm(),
  announceCommit: () => replica().announceCommit(),
})
