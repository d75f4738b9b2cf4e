/** Transactions that create and change one job in the store. */

import type { StoreClient } from '../../../../distributed/store/client/client.ts'
import type { Transaction } from '../../../../distributed/store/client/transaction.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { cancelled, hasJobEnded, newJob } from './job.ts'
import { jobXdr, orderXdr, type Request, storedHistoriesXdr } from './jobs-types.ts'
import { ENDED_JOBS_MAX, OPEN_JOBS_MAX, ORDER_BYTES_MAX } from './limits.ts'
import { acceptedMark } from './marks.ts'
import type { JobNodeContext } from './node-context.ts'
import type { JobHistory } from './restarts.ts'

export const noJob = (id: number): StackError =>
  new StackError('ERR_NOT_FOUND', `there is no job ${id}`, {
    hint: `"putnext job list" shows those that are known; only the last ${ENDED_JOBS_MAX} finished jobs are kept`,
  })

const decodeNumber = (value: Uint8Array | null): number =>
  value === null ? 0 : Number(Buffer.from(value).toString())

/** @returns the job's number */
export async function submitJob(
  context: JobNodeContext,
  request: Request,
  submitter: string,
): Promise<number> {
  const { board, xdr, store, time, nowMs } = context
  const { key, order, isFollowed } = request
  const value = xdr.encode(jobXdr, newJob(order, submitter, nowMs(), isFollowed))
  if (value.length > ORDER_BYTES_MAX)
    throw new StackError(
      'ERR_MSG_TOO_LONG',
      `the command and its environment have more than ${ORDER_BYTES_MAX} bytes`,
      { hint: 'put long arguments into a file, and send that with the job' },
    )
  const accepted = await store.transact(async txn => {
    const known = await findDuplicate(context, txn, request)
    if (known !== null) return known
    if (board.openCount >= OPEN_JOBS_MAX)
      throw new StackError('ERR_BUSY', `${OPEN_JOBS_MAX} jobs are already waiting or running`, {
        hint: 'try again when some have ended: "putnext job list" shows them',
      })
    // A program may still wait for a job that a restore has undone, and must not get another's result.
    const id = Math.max(decodeNumber(await txn.get(board.keys.last)), board.highestId) + 1
    txn.put(board.keys.last, `${id}`)
    if (key !== '') txn.put(board.requestKey(key), `${id}`)
    txn.put(board.jobKey(id), value)
    return id
  })
  time.watcher?.mark(acceptedMark(accepted, order.name))
  return accepted
}

/** @returns null if the key is free, which it is as soon as its job is forgotten */
async function findDuplicate(
  { board, xdr }: JobNodeContext,
  txn: Transaction,
  { key, order }: Request,
): Promise<number | null> {
  const id = key === '' ? 0 : decodeNumber(await txn.get(board.requestKey(key)))
  const value = id === 0 ? null : await txn.get(board.jobKey(id))
  if (value === null) return null
  const [one, other] = [xdr.decode(jobXdr, value).order, order].map(each => xdr.encode(orderXdr, each))
  if (Buffer.compare(one!, other!) === 0) return id
  throw new StackError('ERR_CONFLICT', `job ${id} has the key "${key}", but is a different job`, {
    hint: 'give each job a key of its own',
  })
}

export async function cancelJob(context: JobNodeContext, id: number, reason: string): Promise<void> {
  const step = ({ job, histories }: JobHistory): JobHistory | null =>
    hasJobEnded(job) ? null : { job: cancelled(job, reason, context.nowMs()), histories }
  if (!(await changeJob(context, context.store, id, step))) throw noJob(id)
}

/** @param step - returns the new state, or null for no change @returns whether the job exists */
export function changeJob(
  { board, xdr }: JobNodeContext,
  store: StoreClient,
  id: number,
  step: (history: JobHistory) => JobHistory | null,
): Promise<boolean> {
  const [jobKey, historiesKey] = [board.jobKey(id), board.historiesKey(id)]
  return store.transact(async txn => {
    const [value, stored] = [await txn.get(jobKey), await txn.get(historiesKey)]
    if (value === null) return false
    const histories = stored === null ? [] : xdr.decode(storedHistoriesXdr, stored).pasts
    const now = step({ job: xdr.decode(jobXdr, value), histories })
    if (now === null) return true
    // The job is always written, so that its revision also stands for the pasts.
    txn.put(jobKey, xdr.encode(jobXdr, now.job))
    if (now.histories !== histories)
      txn.put(historiesKey, xdr.encode(storedHistoriesXdr, { format: 1, pasts: now.histories }))
    return true
  })
}
