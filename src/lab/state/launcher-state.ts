/**
 * The launcher of a lab on several machines, as commands see it. A lab that ends by itself leaves one note with the
 * reason, and the copies of its logs, until the next `lab up`, `lab down` or `lab prune`.
 */
import { existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { attempt } from '../../node/base/attempt.ts'
import { FABRIC } from '../topology/topology.ts'
import { LabDirectory } from './lab-directory.ts'

const NOTE_PREFIX = '.ended-'

/** Path of the socket that leads to a machine's agent. Without the suffix `.sock`, it is not taken for a node's. */
export const agentSocket = ({ path }: LabDirectory, machine: number): string =>
  join(path, `${FABRIC}.agent-${machine}`)

const notePath = ({ path, lab }: LabDirectory): string => join(dirname(path), NOTE_PREFIX + lab)

/** The folder in which the launcher collects the machines' logs. */
export const copiedLogs = ({ path }: LabDirectory): string => join(path, `${FABRIC}.logs`)

/** The place of that folder once the lab has ended by itself. */
export const retainedLogs = ({ path, lab }: LabDirectory): string => join(dirname(path), `.logs-${lab}`)

interface EndNote {
  readonly version: 1
  /** A sentence with the time and the reason. */
  readonly text: string
  /** The names of the lab and of its nodes. */
  readonly names: readonly string[]
}

/** Leaves the note and the logs. @returns the text of {@link labEndReason} */
export function noteEnd(directory: LabDirectory, reason: string): string {
  const text = `the lab ${directory.lab} ended at ${new Date().toISOString().slice(0, 19)}Z: ${reason}`
  const names = [directory.lab, ...(directory.readTopology()?.nodes.map(({ name }) => name) ?? [])]
  writeFileSync(notePath(directory), JSON.stringify({ version: 1, text, names } satisfies EndNote), {
    mode: 0o600,
  })
  if (existsSync(copiedLogs(directory)) && !existsSync(retainedLogs(directory)))
    renameSync(copiedLogs(directory), retainedLogs(directory))
  return labEndReason(directory) ?? text
}

/** @returns a sentence, or undefined unless the lab has ended by itself */
export function labEndReason(directory: LabDirectory): string | undefined {
  const [text, logs] = [readEnd(directory)?.text, retainedLogs(directory)]
  return text === undefined || !existsSync(logs) ? text : `${text}\nits logs are in ${logs}`
}

export function readEnd(directory: LabDirectory): EndNote | undefined {
  return attempt(() => JSON.parse(readFileSync(notePath(directory), 'utf8')))
}

export function removeEndNote(directory: LabDirectory): void {
  for (const path of [retainedLogs(directory), notePath(directory)])
    rmSync(path, { recursive: true, force: true })
}

/** The labs that have such a note. */
export function endedLabs(state: string): LabDirectory[] {
  return (existsSync(state) ? readdirSync(state) : [])
    .filter(file => file.startsWith(NOTE_PREFIX))
    .map(file => new LabDirectory(file.slice(NOTE_PREFIX.length), state))
}
