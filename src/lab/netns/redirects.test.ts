import { spawnSync } from 'node:child_process'
import { expect, it, vi } from 'vitest'
import { redirectFrames, requireRedirects } from './redirects.ts'

vi.mock('node:child_process', async original => ({ ...(await original<object>()), spawnSync: vi.fn() }))
vi.mock('node:fs', async original => {
  const fs = await original<typeof import('node:fs')>()
  return { ...fs, existsSync: (path: string) => !`${path}`.startsWith('/sys/module/') && fs.existsSync(path) }
})

it('a kernel without traffic control gets the names of the modules, and a way for a user without root', () => {
  const redirect = (): never => {
    throw new Error('cannot redirect the frames of t1_p0: ENOENT')
  }
  expect(() => redirectFrames({ redirect }, 't1_p0', 't2_p0')).toThrow(
    expect.objectContaining({
      // The demo falls back to one process for this code.
      code: 'ERR_NOT_SUPPORTED',
      message: expect.stringMatching(/lacks one of sch_ingress, cls_u32, act_mirred .*ENOENT/),
      hint: expect.stringMatching(/sudo modprobe -a sch_ingress cls_u32 act_mirred; or use --mode inproc/),
    }),
  )
})

it('only a probe that could not redirect keeps a lab from starting', () => {
  const after = (stdout: string | null) => (): void => {
    vi.mocked(spawnSync).mockReturnValue({ stdout } as never)
    requireRedirects('direct')
  }
  expect(after('{"result":{"canRedirect":false}}')).toThrow('lacks one of sch_ingress')
  for (const stdout of ['{"result":{"offloads":[]}}', '{"error":{"code":"ERR_NOT_SUPPORTED"}}', '', null])
    expect(after(stdout)).not.toThrow()
})
