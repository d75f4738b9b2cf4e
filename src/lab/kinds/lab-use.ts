/**
 * What a program does with a lab's nodes from its own process, which need not be in the lab's user namespace. It owns
 * the programs, sockets and captures that it opens there. The code of each call is loaded at first use.
 */

import { dirname } from 'node:path'
import type { Features } from '../../node/features.ts'
import { StackError } from '../../stack/base/errors.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import type { LabDirectory } from '../state/lab-directory.ts'
import { LOG_BYTES_MAX, logEnd } from '../state/log-end.ts'
import { FABRIC } from '../topology/topology.ts'
import type { LabForwardOptions } from './lab-forward.ts'
import { type LabHandle, silentCaller } from './lab-handle.ts'
import { namedNode } from './lab-nodes.ts'
import { openLab } from './open-lab.ts'
import type { LabPrograms } from './programs/lab-programs.ts'

interface LastLogs {
  readonly lab: LabHandle
  readonly texts: ReadonlyMap<string, string>
}

async function logTail(lab: LabHandle, node: string, bytes: number): Promise<string> {
  const path = await lab.log(node, silentCaller(new AbortController().signal)).catch(error => {
    if (error.code !== 'ERR_NOT_FOUND') throw error
  })
  if (typeof path !== 'string') return ''
  return logEnd(path, bytes)
}

export class LabSession {
  private readonly features: Features
  private readonly directory: LabDirectory
  private readonly checkOpen: () => Promise<void>
  private readonly resources: AsyncDisposable[] = []
  /** The local port of each forward, by its plan. */
  private readonly forwards = new Map<string, Promise<number>>()
  private programs: Promise<LabPrograms> | null = null
  private lastLogs: Promise<LastLogs | null> | null = null
  private isClosed = false

  /** @param checkOpen - rejects with the reason if the lab has ended */
  constructor(features: Features, directory: LabDirectory, checkOpen: () => Promise<void>) {
    this.features = features
    this.directory = directory
    this.checkOpen = checkOpen
  }

  async lab(): Promise<LabHandle> {
    await this.checkOpen()
    const lab = await openLab(this.features, this.directory.lab, dirname(this.directory.path))
    if (this.isClosed) throw this.closedError()
    return lab
  }

  private closedError(): StackError {
    return new StackError('ERR_STREAM_CLOSED', `the lab ${this.directory.lab} is closed`)
  }

  /** The deviations of the relays that run in this process. */
  async verdict(): Promise<Partial<Verdict>> {
    return (await this.programs)?.verdict() ?? {}
  }

  async runner(): Promise<LabPrograms> {
    const lab = await this.lab()
    this.programs ??= import('./programs/lab-programs.ts').then(({ LabPrograms }) => new LabPrograms(lab))
    return await this.programs
  }

  async forward(from: string, to: string, port: number, options?: LabForwardOptions): Promise<number> {
    const { planForward, startForward } = await import('./lab-forward.ts')
    const lab = await this.lab()
    const plan = planForward(lab, from, to, port, options)
    const key = JSON.stringify(plan)
    if (!this.forwards.has(key)) {
      const opened = startForward(lab, plan).then(async forward => (await this.keep(forward)).port)
      this.forwards.set(key, opened)
      opened.catch(() => this.forwards.delete(key))
    }
    return await this.forwards.get(key)!
  }

  /** Lets {@link close} dispose of `opened`, which must bear that twice. */
  async keep<T extends AsyncDisposable>(opened: T): Promise<T> {
    this.resources.push(opened)
    if (!this.isClosed) return opened
    await opened[Symbol.asyncDispose]()
    throw this.closedError()
  }

  async logs(node: string): Promise<string> {
    const last = await this.lastLogs
    const lab = last?.lab ?? (await this.lab())
    if (node !== FABRIC) namedNode(lab, node)
    return last?.texts.get(node) ?? (await logTail(lab, node, LOG_BYTES_MAX))
  }

  /** A test runner reports a failure only after the test has closed its lab. @returns null if the lab is gone already */
  private async readLastLogs(): Promise<LastLogs | null> {
    try {
      await this.checkOpen()
      const lab = await openLab(this.features, this.directory.lab, dirname(this.directory.path))
      const names = [FABRIC, ...lab.topology.nodes.map(({ name }) => name)]
      const texts = new Map<string, string>()
      for (const name of names)
        texts.set(name, await logTail(lab, name, Math.ceil(LOG_BYTES_MAX / names.length)))
      return { lab, texts }
    } catch {
      return null
    }
  }

  /** @throws StackError for a program or a capture that has failed unnoticed, after all is closed */
  async close(): Promise<void> {
    this.isClosed = true
    // A capture also records the end of the programs' connections.
    const ends = await Promise.allSettled([this.programs?.then(programs => programs.close())])
    ends.push(
      ...(await Promise.allSettled(this.resources.splice(0).map(async one => one[Symbol.asyncDispose]()))),
    )
    await (this.lastLogs ??= this.readLastLogs())
    for (const end of ends) if (end.status === 'rejected') throw end.reason
  }
}
