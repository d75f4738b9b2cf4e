/** Remembers the lab of the last `sim run` that failed, so that `sim replay` needs only the seed. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { stateDirectory } from '../../../../node/base/state-dir.ts'
import { makeStateDirectory } from '../../../../stack/host/socket-file.ts'
import type { CommandHost } from '../../../../tools/cli/command-host.ts'
import { UsageError } from '../../../../tools/cli/exit-codes.ts'

const FILE = '.last-failure.json'

interface FailedCampaign {
  readonly file: string
  readonly seconds: number
  /** The values of `--set`. */
  readonly settings?: readonly string[]
}

/** A failure to write is ignored: the whole command is printed, too. */
export function rememberFailure({ env }: CommandHost, { file, seconds, settings }: FailedCampaign): void {
  try {
    makeStateDirectory(stateDirectory(env))
    writeFileSync(join(stateDirectory(env), FILE), JSON.stringify({ file: resolve(file), seconds, settings }))
  } catch {}
}

/** @throws UsageError if none is remembered */
export function lastFailure({ env }: CommandHost): FailedCampaign {
  try {
    return JSON.parse(readFileSync(join(stateDirectory(env), FILE), 'utf8')) as FailedCampaign
  } catch {
    throw new UsageError(
      'LAB is missing, and no "sim run" of a lab has failed',
      'write: putnext sim replay LAB SEED',
    )
  }
}
