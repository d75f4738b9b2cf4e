import { expect, it } from 'vitest'
import { EndProcess } from './processes.ts'

it('a question to a process that an interruption has stopped fails, and leaves no other rejection', async () => {
  const end = new EndProcess(null, {})
  await end.stop()
  await expect(end.ask({ ask: 'copies' })).rejects.toMatchObject({ code: 'ERR_HOST' })
})
