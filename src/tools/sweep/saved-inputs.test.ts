import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { SavedInputs } from './saved-inputs.ts'

const INPUTS = [['variable', 'SWEEP_TEST_UNSET', 'another state']] as const

function sweepFolder() {
  const path = mkdtempSync(join(tmpdir(), 'putnext-saved-inputs-'))
  onTestFinished(() => rmSync(path, { recursive: true }))
  return {
    file: join(path, 'inputs.json'),
    open: (finished: number) => new SavedInputs({ path, finished }, path),
  }
}

it('writes inputs.json with its version, and reads it again', () => {
  const { file, open } = sweepFolder()
  open(0).add(INPUTS)
  expect(JSON.parse(readFileSync(file, 'utf8'))).toEqual({ version: 1, inputs: INPUTS })
  expect(() => open(1)).toThrow('SWEEP_TEST_UNSET has changed')
})

it.each([
  ['reads a list without a version', INPUTS, 'SWEEP_TEST_UNSET has changed'],
  [
    'refuses a later version',
    { version: 2, inputs: {} },
    'inputs.json has format 2, newer than this program knows',
  ],
  ['refuses an object without a version', { inputs: [] }, 'has a damaged inputs.json'],
  ['refuses a file without inputs', { version: 1 }, 'has a damaged inputs.json'],
  ['refuses a malformed input', { version: 1, inputs: [null] }, 'has a damaged inputs.json'],
  ['refuses null', null, 'has a damaged inputs.json'],
])('%s', (_, content, message) => {
  const { file, open } = sweepFolder()
  writeFileSync(file, JSON.stringify(content))
  expect(() => open(1)).toThrow(message)
})
