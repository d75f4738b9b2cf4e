/** A job's keys in the store, and the names of its outputs. */
import type { JobSpec } from '../mapreduce-types.ts'

/**
 * Name of the cluster's work group for MapReduce. Each job is one piece of work in it; the member assigned that piece
 * is the job's master.
 */
export const GROUP = 'mapreduce'

export const jobsPrefix = (cluster: string): string => `mapreduce/${cluster}/`
/** The prefix of all keys of a job. */
export const jobKey = (cluster: string, job: string): string => `${jobsPrefix(cluster)}${job}/`
export const specKey = (cluster: string, job: string): string => `${jobKey(cluster, job)}spec`
export const stateKey = (cluster: string, job: string): string => `${jobKey(cluster, job)}state`
export const sourcesKey = (cluster: string, job: string): string => `${jobKey(cluster, job)}sources`
export const sizesKey = (cluster: string, job: string): string => `${jobKey(cluster, job)}sizes`

/** Returns the draft folder's path: next to the output, so that one rename publishes it. */
export const draftPath = ({ output }: JobSpec, job: string): string => `${output}.${job}.part`
export const partName = (task: number): string => `part-${String(task).padStart(5, '0')}`
/** Each attempt has its own file, so a late attempt is harmless. */
export const draftPart = (task: number, attempt: string): string => `${partName(task)}.${attempt}`
