/** The verdict of a lab's processes on this machine. That of a process is saved before it is ended or paused. */
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ControlClient } from '../../node/control/client.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import { exitedVerdict, unreadVerdict } from '../../stack/base/verdict-rules.ts'
import { locateVerdict } from '../../stack/base/verdict-span.ts'
import { LOST_PLACE, uniteVerdicts } from '../../stack/base/verdict-sum.ts'
import type { JournalSummary } from '../state/journal.ts'
import {
  incarnationOf,
  incarnationOfProcess,
  type NodeIncarnation,
  stateOfIncarnation,
} from '../state/node-incarnation.ts'
import { nodesHere } from '../topology/placement.ts'
import { FABRIC } from '../topology/topology.ts'
import { CONTROL_TIMEOUT_MS } from './health.ts'
import type { RunningLab } from './running-lab.ts'

/** Longest delay of a fault by a node that does not answer, in ms. */
const SAVE_MS = 1_000

/** The readings of a node, or of the cable process. */
interface SavedVerdict {
  /** The id of the latest incarnation that was read. */
  readonly process: string
  /** The reading of that incarnation. A later one replaces it. */
  readonly verdict: Verdict
  /** The sum of the incarnations before it. */
  readonly earlier: Partial<Verdict>
}

/** It has a file for each node. The name has the version of the format. */
const verdictFolder = (lab: RunningLab): string => join(lab.directory.path, 'verdicts-v2')
const incarnationIn = (summary: JournalSummary, node: string): NodeIncarnation | null =>
  node === FABRIC ? summary.cable && incarnationOfProcess(summary.cable) : incarnationOf(summary, node)

const isFaulted = (summary: JournalSummary, node: string, incarnation: NodeIncarnation): boolean =>
  summary.stopped.has(node) || stateOfIncarnation(incarnation) === 'paused'

function readSaved(lab: RunningLab, node: string): SavedVerdict | undefined {
  const file = join(verdictFolder(lab), node)
  return existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : undefined
}

/** Includes the nodes that a changed file has removed. */
function readAllSaved(lab: RunningLab): SavedVerdict[] {
  const names = existsSync(verdictFolder(lab)) ? readdirSync(verdictFolder(lab)) : []
  return names.flatMap(name => (name.startsWith('.') ? [] : (readSaved(lab, name) ?? [])))
}

function writeSaved(lab: RunningLab, node: string, process: string, verdict: Verdict): void {
  const last = readSaved(lab, node)
  const earlier =
    last?.process === process ? last.earlier : uniteVerdicts(last ? [last.earlier, last.verdict] : [])
  const draft = join(verdictFolder(lab), `.${crypto.randomUUID()}`)
  if (!existsSync(verdictFolder(lab)) && lab.directory.exists)
    mkdirSync(verdictFolder(lab), { recursive: true })
  writeFileSync(draft, JSON.stringify({ process, verdict, earlier } satisfies SavedVerdict))
  renameSync(draft, join(verdictFolder(lab), node))
}

/** @returns null if the process has ended, is paused, or does not answer */
async function queryVerdict(
  lab: RunningLab,
  node: string,
  incarnation: NodeIncarnation,
  ms: number,
): Promise<Verdict | null> {
  if (stateOfIncarnation(incarnation) !== 'running') return null
  return await new ControlClient(lab.directory.socket(node), ms).verdict().catch(() => null)
}

const missingVerdict = (incarnation: NodeIncarnation, location?: string): Verdict =>
  (stateOfIncarnation(incarnation) === 'running' ? unreadVerdict : exitedVerdict)(Date.now(), location)

/** Saves the verdict of a node or of the cable process, which is about to be ended, paused or replaced. */
export const saveVerdict = (lab: RunningLab, node: string): Promise<void> =>
  saveVerdicts(lab, [node], SAVE_MS)

/** Saves the verdicts of several nodes. @param ms - the longest wait for their answers */
export async function saveVerdicts(
  lab: RunningLab,
  nodes: readonly string[],
  ms = CONTROL_TIMEOUT_MS,
): Promise<void> {
  const summary = lab.summary()
  const hosts = new Set(lab.topology.nodes.flatMap(({ name, kind }) => (kind === 'linux' ? name : [])))
  const save = async (node: string): Promise<void> => {
    const incarnation = incarnationIn(summary, node)
    if (incarnation === null || hosts.has(node)) return
    const process = incarnation.id
    const reply = await queryVerdict(lab, node, incarnation, ms)
    const last = reply === null ? readSaved(lab, node) : undefined
    const saved = last?.process === process ? last.verdict : undefined
    if (saved !== undefined && isFaulted(summary, node, incarnation)) return
    const unread = locateVerdict({ node }, missingVerdict(incarnation, LOST_PLACE))
    const verdict = reply === null ? uniteVerdicts([saved ?? {}, unread]) : locateVerdict({ node }, reply)
    writeSaved(lab, node, process, verdict)
  }
  await Promise.all(nodes.map(save))
}

/**
 * The verdict since the lab came up.
 * @param unresponsive - processes that are known not to answer, and are not asked again
 */
export async function queryLabVerdict(
  lab: RunningLab,
  unresponsive: readonly string[] = [],
): Promise<Verdict> {
  const summary = lab.summary()
  const stacks = nodesHere(lab.topology).flatMap(({ name, kind }) => (kind === 'linux' ? [] : name))
  const saved = readAllSaved(lab)
  const verdicts = new Map(saved.map(({ process, verdict }) => [process, verdict]))
  const queries = [...stacks, FABRIC].map(async node => {
    const incarnation = incarnationIn(summary, node)
    if (incarnation === null) return []
    const reply = unresponsive.includes(node)
      ? null
      : await queryVerdict(lab, node, incarnation, CONTROL_TIMEOUT_MS)
    if (reply !== null) verdicts.delete(incarnation.id)
    else if (isFaulted(summary, node, incarnation) && verdicts.has(incarnation.id)) return []
    return [locateVerdict({ node }, reply ?? missingVerdict(incarnation))]
  })
  const replies = (await Promise.all(queries)).flat()
  return uniteVerdicts([...saved.map(({ earlier }) => earlier), ...verdicts.values(), ...replies])
}
