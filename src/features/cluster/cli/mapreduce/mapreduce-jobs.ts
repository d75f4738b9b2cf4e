/** MapReduce jobs in a cluster's job list. They keep running after the submitting command has exited. */

import { StackError } from '../../../../stack/base/errors.ts'
import { counted } from '../../../../stack/base/text/quantities.ts'
import { Arguments } from '../../../../tools/cli/arguments.ts'
import type { Invocation } from '../../../../tools/cli/command.ts'
import { nodeClient } from '../../../../tools/cli/remote/node-target.ts'
import { inLine } from '../../../shared/cli/remote/node-store.ts'
import type { ProductStatus } from '../../../shared/product-types.ts'
import { type KnownJob, knownJobs } from '../../service/mapreduce/job/known-jobs.ts'
import { cancelJob, isFinished } from '../../service/mapreduce/job/submit.ts'
import { JobPhase } from '../../service/mapreduce/mapreduce-types.ts'
import { type FoundCluster, findClusterStore } from '../cluster-work.ts'
import { awaitStore, jobError, progressText, watchStates } from './mapreduce.ts'

export interface ListedJob {
  readonly row: readonly string[]
  readonly document: object
}

const LIST_MS = 3_000

type Cluster = Omit<FoundCluster, 'cluster'>

/** @returns null if the node is no member of a cluster */
async function clusterOf(invocation: Invocation): Promise<Cluster | null> {
  const { services }: ProductStatus = await nodeClient(invocation).status()
  if (services.member === null) return null
  // Drop `--port`: it refers to the service for ordinary jobs.
  const node = new Map([['NODE', invocation.args.required('NODE')]])
  return findClusterStore({ ...invocation, args: new Arguments(node, new Map(), []) })
}

async function find(
  invocation: Invocation,
  job: string,
  listJobs = knownJobs,
): Promise<Cluster & { readonly known: KnownJob }> {
  const cluster = await clusterOf(invocation)
  const [known] = cluster === null ? [] : await listJobs(cluster.store, cluster.name, job)
  if (cluster !== null && known !== undefined) return { ...cluster, known }
  throw new StackError('ERR_NOT_FOUND', `there is no MapReduce job ${job}`, {
    hint: '"putnext job list" shows those that run, and those that ended in the last ten minutes; a cancelled job is forgotten at once',
  })
}

/**
 * @returns null if the node is not a member of a cluster
 * @throws StackError if the store does not answer
 */
export async function listJobEntries(invocation: Invocation): Promise<ListedJob[] | null> {
  // Time out, because listing ordinary jobs does not need the store and must not wait for it.
  const late = AbortSignal.timeout(LIST_MS)
  try {
    const cluster = await clusterOf({ ...invocation, signal: AbortSignal.any([invocation.signal, late]) })
    if (cluster === null) return null
    const found = await knownJobs(cluster.store, cluster.name)
    return found.map(known => ({ row: jobRow(known), document: jobDocument(known) }))
  } catch (error) {
    if (!late.aborted || invocation.signal.aborted) throw error
    throw new StackError('ERR_TIMED_OUT', "the cluster's store does not answer", {
      hint: "the node's cluster.store or services.member.store has its address: is it paused or unreachable?",
      cause: error,
    })
  }
}

function stateOf({ state }: KnownJob): 'waiting' | 'running' | 'done' | 'failed' {
  if (state === null || state.phase === JobPhase.WAITING) return 'waiting'
  if (state.phase === JobPhase.DONE) return 'done'
  return state.phase === JobPhase.FAILED ? 'failed' : 'running'
}

function jobRow(known: KnownJob): string[] {
  const { job, spec, state } = known
  const detail = state === null || !isFinished(state) ? goingOf(known) : state.problem
  const text = [inLine(spec.output), detail].filter(Boolean).join(': ')
  return [job, stateOf(known), 'mapreduce', counted(state?.maps.length ?? spec.maps, 'map'), text]
}

const goingOf = ({ state }: KnownJob): string =>
  state === null ? 'waits for a node that leads it' : progressText(state)

function jobDocument(known: KnownJob): object {
  const { job, spec, state } = known
  const { map, reduce, output, files } = spec
  return {
    id: job,
    name: 'mapreduce',
    state: stateOf(known),
    map: map.what,
    reduce: reduce.what || null,
    inputs: files.map(({ path }) => path),
    output,
    master: state?.master ?? null,
    progress: state?.progress ?? null,
    problem: state?.problem || null,
  }
}

export async function show(invocation: Invocation, job: string): Promise<void> {
  const { known } = await find(invocation, job)
  const { spec, state } = known
  const lines = [
    `job ${job}, ${stateOf(known)}: mapreduce --map ${inLine(spec.map.what)} --output ${inLine(spec.output)}`,
    ...(state === null || !isFinished(state) ? [goingOf(known)] : []),
    ...(state?.progress.problems ?? []),
  ]
  invocation.out.report(jobDocument(known), lines.join('\n'))
}

/** @throws StackError if the job failed, with the reason */
export async function waitFor(invocation: Invocation, job: string): Promise<undefined> {
  const startedMs = performance.now()
  // The store may lose its leader during the first poll, as during any later one.
  const listJobs: typeof knownJobs = (...which) =>
    knownJobs(...which).catch(error =>
      awaitStore(error, startedMs, invocation).then(() => listJobs(...which)),
    )
  const { store, name, known } = await find(invocation, job, listJobs)
  for await (const state of watchStates({ store, name, job }, invocation)) {
    if (state.phase === JobPhase.FAILED) throw jobError(state)
    if (isFinished(state)) invocation.out.report(jobDocument({ ...known, state }))
  }
}

/** @returns the job's final state if it had already ended, otherwise null */
export async function cancel(
  invocation: Invocation,
  job: string,
): Promise<{ readonly state: string; readonly reason: string } | null> {
  const { store, name, known } = await find(invocation, job)
  const state = await cancelJob(store, name, job)
  if (state === null) return null
  if (isFinished(state)) return { state: stateOf({ ...known, state }), reason: state.problem }
  throw new StackError(
    'ERR_CONFLICT',
    `job ${job} is publishing its output, and cannot be cancelled any more`,
    {
      hint: `"putnext job wait ${invocation.args.required('NODE')} ${job}" waits for its end`,
    },
  )
}
