import { readdirSync } from 'node:fs'
import { text } from 'node:stream/consumers'
import { describe, expect, it } from 'vitest'
import { until } from '../../../../test/support/until.ts'
import { missing, titleWithSkipReason } from '../testing/requirements.ts'
import { spawnPiped, whenClosed } from './pipes.ts'

const reason = missing('shim')

describe.skipIf(reason !== '')(titleWithSkipReason('host/process/pipes', reason), () => {
  it('a program opens its standard streams by name', async () => {
    const script = 'cat /dev/stdin > /dev/stdout; echo two > /dev/stderr; exit 3'
    const program = spawnPiped('sh', ['-c', script], { hasInput: true })
    program.stdin!.end('one')
    const got = await Promise.all([text(program.stdout), text(program.stderr), whenClosed(program)])
    expect(got).toEqual(['one', 'two\n', [3, null]])
  })

  it('leaves no descriptor open, also if there is no such program', async () => {
    const open = (): number => readdirSync('/proc/self/fd').length
    const before = open()
    for (let round = 0; round < 5; round++) {
      const program = spawnPiped('/no/such/program', [], { hasInput: true })
      await expect(whenClosed(program)).rejects.toMatchObject({ code: 'ENOENT' })
    }
    await until(() => open() <= before)
  })
})
