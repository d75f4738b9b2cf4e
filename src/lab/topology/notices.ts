/** Remarks on a valid lab file. Each says whether the lab still is what the file asks for. */
import { type IgnoredSetting, ignoredSetting } from '../../stack/base/ignored-setting.ts'
import type { Deviation } from '../../stack/base/verdict.ts'
import type { Complaint } from './complaints.ts'
import type { Topology } from './topology.ts'

export interface FileNotice extends Complaint {
  /** True if the setting is ignored or replaced. The notice is then in the verdict of each run. */
  readonly isIgnored: boolean
}

/** For settings that act as they are written, but may mislead. */
export const advice = (remarks: readonly Complaint[]): FileNotice[] =>
  remarks.map(remark => ({ ...remark, isIgnored: false }))

/** For settings that have no effect, or another one than is written. */
export const ignored = (remarks: readonly Complaint[]): FileNotice[] =>
  remarks.map(remark => ({ ...remark, isIgnored: true }))

export const withIgnored = (topology: Topology, more: readonly IgnoredSetting[]): Topology =>
  more.length === 0 ? topology : { ...topology, ignored: [...(topology.ignored ?? []), ...more] }

const REMEDY = 'change or remove the setting; a file for several modes can accept it with "expect: [ignored]"'

export const HOST_REPLACED = 'a single-process lab replaces it with a stack, and does not run its programs'

/** The deviations with which every run of the lab begins. Without events, no result depends on a kernel host. */
export function ignoredDeviations(
  { ignored = [], mode, nodes, events, acceptsIgnored }: Topology,
  lastMs: number,
): Deviation[] {
  const missesHosts = mode !== 'netns' && events !== undefined && !acceptsIgnored
  const hosts = missesHosts ? nodes.filter(({ kind }) => kind === 'linux') : []
  const replaced = hosts.map(({ name }) => ({ place: `the kernel host ${name}`, text: HOST_REPLACED }))
  return [...ignored, ...replaced].map(one => ({ ...ignoredSetting(one), remedy: REMEDY, lastMs }))
}
