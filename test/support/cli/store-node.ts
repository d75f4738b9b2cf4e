/** A node with a store, and commands that ask it. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { TTL_HEARTBEATS } from '../../../src/distributed/cluster/member-session.ts'
import { COMMANDS, GROUPS } from '../../../src/entry/commands.ts'
import { HANG_MS, until } from '../until.ts'
import { type RunOptions, runLine, type Said } from './run-line.ts'

/** Heartbeat of a member whose lease must not expire, in ms. */
export const STEADY_HEARTBEAT_MS = Math.floor(HANG_MS / TTL_HEARTBEATS)

export class StoreNode {
  readonly directory = mkdtempSync(join(tmpdir(), 'putnext-store-'))
  /** Of the node `n1`. */
  readonly folder = join(this.directory, 'data')
  private readonly stop = new AbortController()
  private ended: Promise<Said> | null = null

  run(line: string | readonly string[], options: RunOptions = {}): Promise<Said> {
    const env = { PUTNEXT_STATE_DIR: this.directory }
    return runLine({ commands: COMMANDS, groups: GROUPS }, line, { env, ...options })
  }

  /** @param services - more of them, as a node file has them */
  async start(services = ''): Promise<void> {
    const file = join(this.directory, 'n1.yaml')
    writeFileSync(
      file,
      `version: 1\nname: n1\narena: {size: 16MiB}\nservices: {store: {directory: data}${services}}\n`,
    )
    this.ended = this.run(['node', 'run', file], { signal: this.stop.signal })
    await until(async () => (await this.run('node status n1')).code === 0)
  }

  async end(): Promise<void> {
    this.stop.abort()
    await this.ended
    rmSync(this.directory, { recursive: true })
  }
}
