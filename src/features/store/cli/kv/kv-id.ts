/** `putnext kv id`: which store this is, and which stores it succeeds. */

import { PREDECESSORS } from '../../../../distributed/store/protocol/store-types.ts'
import type { CommandRun } from '../../../../tools/cli/command.ts'
import { UsageError } from '../../../../tools/cli/exit-codes.ts'
import { storeApi } from '../../../shared/cli/remote/node-store.ts'
import { parseStoreId } from '../../backup/origin.ts'
import { addPredecessors, identityOf } from '../../backup/succession.ts'

/** Reads the value of `--succeeds`. @throws UsageError */
export function storeIds(text: string | undefined): bigint[] {
  const words = text?.split(',') ?? []
  if (words.length > PREDECESSORS)
    throw new UsageError(
      `a store succeeds at most ${PREDECESSORS} others`,
      'name those that still have clients',
    )
  return words.map(word => {
    const id = parseStoreId(word)
    if (id !== null) return id
    throw new UsageError(
      `"${word}" is not the id of a store`,
      'it is a number, in the errors of its clients and in the event store.id of its nodes',
    )
  })
}

export const kvId: CommandRun = async invocation => {
  const named = storeIds(invocation.args.string('succeeds'))
  const api = storeApi(invocation)
  if (named.length > 0) await addPredecessors(api, named)
  const { id, predecessors } = await identityOf(api)
  invocation.out.report(
    { id: `${id}`, predecessors: predecessors.map(String) },
    [id, ...predecessors.map(one => `succeeds ${one}`)].join('\n'),
  )
}
