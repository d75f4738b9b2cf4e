/** A cluster's jobs as recorded in the store: those that wait or run, and those that ended in the last ten minutes. */
import { doIf, remove, unchanged } from '../../../../../distributed/cluster/steps.ts'
import { XdrBytes } from '../../../../../distributed/rpc/xdr/bytes.ts'
import type { StoreClient } from '../../../../../distributed/store/client/client.ts'
import { endOfPrefix } from '../../../../../distributed/store/client/text-keys.ts'
import { type JobSpec, type JobState, jobSpecXdr, jobStateXdr } from '../mapreduce-types.ts'
import { jobKey, jobsPrefix } from './job-keys.ts'

export interface KnownJob {
  readonly job: string
  readonly spec: JobSpec
  /** Null until the job has a master. */
  readonly state: JobState | null
}

/** @param job - list only this job @returns the jobs, oldest first */
export async function knownJobs(store: StoreClient, cluster: string, job?: string): Promise<KnownJob[]> {
  const key = job === undefined ? jobsPrefix(cluster) : jobKey(cluster, job)
  const { range } = await store.look({ key, end: endOfPrefix(key) })
  const values = new Map(range.values.map(({ key, value }) => [key, value]))
  const xdr = new XdrBytes()
  const inTurn = range.values.toSorted((a, b) => (a.createRevision < b.createRevision ? -1 : 1))
  return inTurn.flatMap(({ key, value }) => {
    const [location, label] = [key.slice(0, key.lastIndexOf('/')), key.slice(key.lastIndexOf('/') + 1)]
    if (label !== 'spec') return []
    const state = values.get(`${location}/state`)
    return [
      {
        job: location.slice(jobsPrefix(cluster).length),
        spec: xdr.decode(jobSpecXdr, value),
        state: state === undefined ? null : xdr.decode(jobStateXdr, state),
      },
    ]
  })
}

/** Removes the keys of jobs that are gone. 0.5.0 has left some in the store. */
export async function removeLeftovers(store: StoreClient, cluster: string): Promise<void> {
  const jobs = jobsPrefix(cluster)
  const { range } = await store.look({ key: jobs, end: endOfPrefix(jobs), keysOnly: true })
  const keys = new Set(range.values.map(({ key }) => key))
  for (const key of keys) {
    const spec = key.replace(/\/(?:sources|sizes)$/, '/spec')
    if (!keys.has(spec)) await doIf(store, [unchanged(spec, 0n)], [remove(key)])
  }
}
