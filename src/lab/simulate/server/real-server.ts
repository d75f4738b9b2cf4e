/** The real server of a host, through all its starts in one run. */
import { join } from 'node:path'
import { loadShim } from '../../../stack/host/shim.ts'
import { outsideIncarnations, type ProgramIncarnation } from '../incarnation.ts'
import { refuse } from '../options.ts'
import type { SeedRun } from '../run.ts'
import { ServerChild } from './child.ts'
import { findServer, type InstalledServer, type ServerDescription } from './description.ts'
import { copyData, initialData, newTemplate } from './initial-data.ts'
import { LockStep, type LockStepContext } from './lock-step.ts'
import { removeSnapshot, stopWithSnapshot } from './snapshot.ts'
import { makeWorkspace, privateFolder, removeFolder, reportToWatchdog } from './workspace.ts'

export class RealServer {
  private readonly run: SeedRun
  private readonly name: string
  private readonly server: InstalledServer
  private context: LockStepContext | undefined
  private latest: LockStep | undefined

  constructor(run: SeedRun, name: string, description: ServerDescription) {
    this.run = run
    this.name = name
    this.server = outsideIncarnations(() => findServer(name, description, run.settings.directory))
    if (!description.isDurable)
      run.disks.noteUntracked(
        name,
        'the server may acknowledge writes before it syncs them. Keep fsync and synchronous_commit on in PostgreSQL, and appendfsync at always in Redis. For another server that syncs first, set isDurable in its description',
      )
  }

  /** Folder of the server's data. */
  get folder(): string {
    return outsideIncarnations(() => join(privateFolder(this.name), 'data'))
  }

  /** Resolves when the host accepts connections. Never settles if the incarnation ends before that. */
  async start(incarnation: ProgramIncarnation, log: (line: string) => void): Promise<void> {
    const parts = await this.run.driver.exclusive(async () => {
      await this.latest?.kill()
      if (this.latest) removeSnapshot(this.context!)
      return (this.context ??= await this.install())
    }, incarnation)
    this.latest = new LockStep(incarnation, parts, log, this.latest)
    return this.latest.ready
  }

  /** Stops the server cleanly. @returns the description of a server that begins with its data */
  async save(): Promise<ServerDescription> {
    const { run, server, name } = this
    if (!run.isRunning(name)) refuse(`prepareServer: ${name} is down: restart() it before you return it`)
    const data = await run.driver.exclusive(async () => {
      await stopWithSnapshot(this.context!, () => this.latest!.stop())
      return newTemplate(server, workspace => copyData(server, this.folder, workspace))
    })
    return { ...server.description, data }
  }

  private async install(): Promise<LockStepContext> {
    const { run, server } = this
    const shim = loadShim() as LockStepContext['shim']
    const limitMs = run.settings.realLimit
    // The path is the same in each run, since a server may print or send it.
    const folder = privateFolder(this.name)
    reportToWatchdog('folder', run.folder)
    const workspace = makeWorkspace(folder, server)
    run.cleanups.push(async () => {
      await ServerChild.killAll()
      removeFolder(folder)
    })
    await copyData(server, await initialData(server, run.driver, limitMs), workspace)
    if (server.description.stopsSyncingIn?.(workspace))
      run.disks.noteUntracked(
        this.name,
        'a setting in its initial data lets the server acknowledge writes before it syncs them. Leave that setting out',
      )
    return { server, location: workspace, shim, limitMs, driver: run.driver }
  }
}
