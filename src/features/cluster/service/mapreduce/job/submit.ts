/** Submits a job to a cluster, and reports its progress. */

import { pieceAssignmentXdr } from '../../../../../distributed/cluster/member-types.ts'
import { clusterKeys } from '../../../../../distributed/cluster/names.ts'
import { put, remove, unchanged } from '../../../../../distributed/cluster/steps.ts'
import { XdrBytes } from '../../../../../distributed/rpc/xdr/bytes.ts'
import type { StoreClient } from '../../../../../distributed/store/client/client.ts'
import { endOfPrefix } from '../../../../../distributed/store/client/text-keys.ts'
import { StackError } from '../../../../../stack/base/errors.ts'
import { REDUCES_MAX } from '../limits.ts'
import {
  JobPhase,
  type JobSpec,
  type JobState,
  jobSpecXdr,
  jobStateXdr,
  storedSourcesXdr,
} from '../mapreduce-types.ts'
import { GROUP, jobKey, sizesKey, sourcesKey, specKey, stateKey } from './job-keys.ts'
import { sourcesOf } from './pinned-spec.ts'
import { computeSplits } from './splits.ts'

/**
 * Submits a MapReduce job to a cluster through its store, under the name `job`.
 *
 * Each job has its own threads. An idle worker starts them ahead, and warms them up if the last job gave it at least
 * 1 MiB, so a job that follows another at once starts more slowly.
 *
 * A worker has 5 s to answer a call, which grows up to 80 s on a slow link. A worker whose scratch disk is full or
 * loses a file is unhealthy for a minute, or until one of its tasks succeeds.
 * @throws StackError `ERR_ALREADY`, `ERR_BAD_ARGUMENT`, `ERR_BUSY`. If the error has `mayHaveRun`, the job may have
 *   been accepted: submit it again under the same name, and take `ERR_ALREADY` for success
 * @example
 * ```js
 * import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
 * import { jobSpec, submitJob, watchJob } from 'putnext/mapreduce'
 * import { Node, checkNodeConfig } from 'putnext/node'
 * import { connectStore } from 'putnext/store'
 *
 * const folder = mkdtempSync('/tmp/words-')
 * const services = { store: { directory: `${folder}/store` }, member: { cluster: 'school' }, mapreduce: true }
 * const node = await Node.start(checkNodeConfig({ version: 1, name: 'n1', services }))
 * node.loop.hold()
 * writeFileSync(`${folder}/text`, 'to be or not to be\n')
 * const code = 'export const map = (line, emit) => line.split(" ").forEach(word => emit(word, 1))'
 * writeFileSync(`${folder}/map.mjs`, code)
 * const store = await connectStore(node, { address: '127.0.0.1' })
 * await submitJob(store, 'school', 'words', jobSpec({
 *   map: `${folder}/map.mjs`,
 *   reduce: 'sum',
 *   inputs: [`${folder}/text`],
 *   output: `${folder}/counts`,
 * }))
 * for await (const { problem } of watchJob(store, 'school', 'words')) if (problem !== '') console.log(problem)
 * console.log(readFileSync(`${folder}/counts/part-00000`, 'utf8'))
 * await store.close()
 * await node.close()
 * rmSync(folder, { recursive: true })
 * ```
 * Output:
 * ```text
 * be	2
 * not	1
 * or	1
 * to	2
 *
 * ```
 */
export async function submitJob(
  store: StoreClient,
  cluster: string,
  job: string,
  spec: JobSpec,
): Promise<void> {
  if (spec.reduces > REDUCES_MAX)
    throw new StackError(
      'ERR_BAD_ARGUMENT',
      `a job has at most ${REDUCES_MAX} reduces, and not ${spec.reduces}`,
    )
  computeSplits(spec.files, spec.maps)
  const xdr = new XdrBytes()
  const work = clusterKeys(cluster).work(`${GROUP}/${job}`)
  const sources = sourcesOf(spec)
  const ofSources = sourcesKey(cluster, job)
  const { result } = await store.txn({
    compares: [unchanged(work, 0n), unchanged(specKey(cluster, job), 0n)],
    success: [
      put(specKey(cluster, job), xdr.encode(jobSpecXdr, spec)),
      sources === null
        ? remove(ofSources)
        : put(ofSources, xdr.encode(storedSourcesXdr, { format: 1, sources })),
      remove(sizesKey(cluster, job)),
      put(work, xdr.encode(pieceAssignmentXdr, { owner: 0n, number: 0n, next: 0n, isOver: false })),
    ],
    failure: [],
  })
  if (!result.succeeded) throw new StackError('ERR_ALREADY', `there is a job ${job} already`)
}

/**
 * Yields the job's state now, and after each change, up to its end.
 * @throws StackError `ERR_NOT_FOUND` if it was cancelled
 */
export async function* watchJob(store: StoreClient, cluster: string, job: string): AsyncGenerator<JobState> {
  const keys = jobKey(cluster, job)
  const ofState = stateKey(cluster, job)
  const xdr = new XdrBytes()
  const { revision, range } = await store.look({ key: keys, end: endOfPrefix(keys) })
  const first = range.values.find(({ key }) => key === ofState)
  if (first !== undefined) {
    const state = xdr.decode(jobStateXdr, first.value)
    yield state
    if (isFinished(state)) return
  }
  const ofSpec = specKey(cluster, job)
  if (!range.values.some(({ key }) => key === ofSpec))
    throw new StackError(
      'ERR_NOT_FOUND',
      `the job ${job} was cancelled, ended over ten minutes ago, or never existed`,
    )
  for await (const { changes } of store.watch(keys, revision + 1n)) {
    const reported = changes.find(({ now }) => now.key === ofState && now.createRevision > 0n)
    if (reported !== undefined) {
      const state = xdr.decode(jobStateXdr, reported.now.value)
      yield state
      if (isFinished(state)) return
    } else if (changes.some(({ now }) => now.key === ofSpec && now.createRevision === 0n))
      throw new StackError('ERR_NOT_FOUND', `the job ${job} was cancelled`)
  }
}

export const isFinished = ({ phase }: JobState): boolean =>
  phase === JobPhase.DONE || phase === JobPhase.FAILED

/**
 * Removes a job from the store. A running job stops and produces no output. A job that is done keeps its output.
 * @throws StackError `ERR_CONFLICT` if the job is publishing its output, which cannot be stopped
 */
export async function removeJob(store: StoreClient, cluster: string, job: string): Promise<void> {
  const state = await removeUnless(store, cluster, job, ({ phase }) => phase === JobPhase.ENDING)
  if (state !== null)
    throw new StackError(
      'ERR_CONFLICT',
      `the job ${job} is publishing its output, and cannot be removed yet`,
      {
        hint: 'wait for its end',
      },
    )
}

/** Stops a job, so that it produces no output. @returns null if it did; the job's state if it is too late for that */
export const cancelJob = (store: StoreClient, cluster: string, job: string): Promise<JobState | null> =>
  removeUnless(store, cluster, job, state => state.phase === JobPhase.ENDING || isFinished(state))

function removeUnless(
  store: StoreClient,
  cluster: string,
  job: string,
  isRetained: (state: JobState) => boolean,
): Promise<JobState | null> {
  const xdr = new XdrBytes()
  const work = clusterKeys(cluster).work(`${GROUP}/${job}`)
  return store.transact(async txn => {
    const [chunk, stored] = await Promise.all([txn.get(work), txn.get(stateKey(cluster, job))])
    const state = stored === null ? null : xdr.decode(jobStateXdr, stored)
    if (state !== null && isRetained(state)) return state
    // Only mark the job's work entry as over: the master removes the entry once it has stopped.
    if (chunk !== null)
      txn.put(
        work,
        xdr.encode(pieceAssignmentXdr, { ...xdr.decode(pieceAssignmentXdr, chunk), isOver: true }),
      )
    for (const keyOf of [specKey, stateKey, sourcesKey, sizesKey]) txn.remove(keyOf(cluster, job))
    return null
  })
}
