/** Lab files of every release come up in namespaces. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { copyExamples } from '../released/files.mjs'
import { scratchFolder } from '../released/today.ts'
import { NO_STATE, run, temporaryState } from './host-state.ts'

const FOLDER = scratchFolder('labs')
const MAIN = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url))
/** Labs that keep no data, and have the name of their file. test/released reads all others. */
const LABS = [
  ['0.1.0', 'inetd.yaml'],
  ['0.1.0', 'pair.yaml'],
  ['0.2.0', 'cipher.yaml'],
  ['0.2.0', 'farm.yaml'],
  ['0.3.0', 'trust.yaml'],
  ['0.4.0', 'transport.yaml'],
  ['0.6.0', 'tour.yaml'],
  ['0.7.0', 'leaf-spine.yaml'],
] as const
const reason = missing('shim', 'namespaces', 'tun')

let state = NO_STATE
const putnext = (...args: string[]) =>
  run('env', [`PUTNEXT_STATE_DIR=${state.path}/s`, process.execPath, MAIN, ...args])

describe.skipIf(reason !== '')(titleWithSkipReason('labs of earlier releases', reason), () => {
  beforeEach(() => {
    state = temporaryState()
  })
  afterEach(() => {
    rmSync(FOLDER, { recursive: true, force: true })
    return state.remove()
  })

  it.each(LABS)('%s: %s comes up and goes down', (release, file) => {
    copyExamples(release, FOLDER)
    const path = join(FOLDER, 'labs', file)
    const up = putnext('lab', 'up', path)
    const down = putnext('lab', 'down', file.replace('.yaml', ''))
    expect([up.code, down.code], up.text + down.text).toEqual([0, 0])
  })
})
