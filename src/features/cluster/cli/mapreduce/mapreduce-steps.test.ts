import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { jobSpec } from '../../service/mapreduce/job/job-spec.ts'
import { checkSteps } from './mapreduce-steps.ts'

describe('map and reduce, before a job begins', () => {
  let folder = ''
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'steps-'))
    writeFileSync(join(folder, 'map.sh'), '#!/bin/sh\ncat\n', { mode: 0o755 })
    writeFileSync(join(folder, 'plain'), '')
    writeFileSync(join(folder, 'broken.mjs'), '\nexport function map(line { }\n')
    writeFileSync(join(folder, 'empty.mjs'), 'export const reduce = "sum"\n')
  })
  afterAll(() => rmSync(folder, { recursive: true, force: true }))

  const check = (map: string, reduce?: string): Promise<void> =>
    checkSteps({ ...jobSpec({ map, reduce, inputs: [folder], output: join(folder, 'out') }), folder })

  it('programs in PATH, in the folder, and built-in reducers are found', async () => {
    await check('cat', 'sum')
    await check('map.sh')
    await check('./map.sh', 'sh -c "sort | uniq -c"')
  })

  it.each([
    ['plain', undefined, 'plain cannot be run', 'chmod +x plain'],
    ['./plain', undefined, './plain cannot be run', 'chmod +x ./plain'],
    ['cat', 'summ', 'there is no program summ', 'sum, min, max'],
  ])('map %s, reduce %s: %s', async (map, reduce, message, hint) => {
    await expect(check(map, reduce)).rejects.toMatchObject({ message, hint: expect.stringContaining(hint) })
  })

  it('a module that does not load, and one without map', async () => {
    await expect(check(join(folder, 'broken.mjs'))).rejects.toThrow(/broken\.mjs.* does not load/)
    await expect(check(join(folder, 'empty.mjs'))).rejects.toThrow('exports no map')
  })
})
