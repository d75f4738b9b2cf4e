/** Debian's etcdctl asks a node of ours and a real etcd the same, and has to hear the same. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { lacking, ON_KERNEL, STACK4 } from '../tcp/site.ts'
import { COMMANDS, WATCHED, WATCHES, WATCHES_OF_THE_PAST } from './commands.ts'
import { EtcdSite } from './etcd-site.ts'
import { Etcdctl } from './etcdctl.ts'

/** The last change, in each of the formats; and as a command hears of it. */
const LAST = /w-end\n1\n|dy1lbmQ=.*\n|"w-end"[\s\S]*"Lease".*\n/
const LAST_OF_COMMAND = /\n"w-end"\n/

const reason = [ON_KERNEL ? 'a node is wanted' : '', lacking('etcd', 'etcdctl')]
  .filter(text => text !== '')
  .join(', ')

describe.skipIf(reason !== '')(titleWithSkipReason('interop/etcd/etcdctl', reason), () => {
  let site: EtcdSite
  let ours: Etcdctl
  let theirs: Etcdctl
  const folder = mkdtempSync(join(tmpdir(), 'putnext-etcd-'))
  beforeAll(async () => {
    site = await EtcdSite.open(folder)
    ours = new Etcdctl(site.tcp, `${STACK4}:2379`)
    theirs = new Etcdctl(site.tcp, await site.startEtcd())
  })
  afterAll(async () => {
    await site?.close()
    rmSync(folder, { recursive: true, force: true })
  })

  it.each(Object.entries(COMMANDS))('%s', async (_, lines) => {
    for (const line of lines
      .trim()
      .split('\n')
      .map(text => text.trim())) {
      const [own, other] = await Promise.all([ours.run(line), theirs.run(line)])
      expect.soft(own, line).toBe(other)
    }
  })

  const both = <T>(act: (etcdctl: Etcdctl) => Promise<T>): Promise<[T, T]> =>
    Promise.all([act(ours), act(theirs)])

  it('watch: what has happened', async () => {
    const [revision] = await both(etcdctl => etcdctl.run('get w -w json'))
    const since = String(Number(/"revision":(\d+)/.exec(revision)![1]) + 1)
    for (const line of WATCHED) await both(etcdctl => etcdctl.run(line))
    for (const line of WATCHES_OF_THE_PAST) {
      const [own, other] = await both(async etcdctl => {
        const program = etcdctl.begin(line.replaceAll('SINCE', since))
        await program.said(line.includes(' -- ') ? LAST_OF_COMMAND : LAST)
        return etcdctl.end(program)
      })
      expect.soft(own, line).toBe(other)
    }
  })

  it('watch: what happens', async () => {
    for (const line of WATCHES) {
      const programs = [ours, theirs].map(etcdctl => etcdctl.begin(line))
      // It does not say when it begins.
      while (!programs.every(({ stdout }) => /w-first|dy1maXJzdA==/.test(stdout)))
        await both(etcdctl => etcdctl.run('put w-first 0'))
      for (const step of WATCHED) await both(etcdctl => etcdctl.run(step))
      for (const program of programs) await program.said(LAST)
      const [own, other] = await Promise.all([ours.end(programs[0]!), theirs.end(programs[1]!)])
      const heard = (text: string): string => text.slice(text.search(/w1|dzE=/))
      expect.soft(heard(own), line).toBe(heard(other))
    }
  })

  it('elect: who ends makes room for the next', async () => {
    const [own, other] = await both(async etcdctl => {
      const first = etcdctl.begin('elect boss one')
      await first.said(/one\n/)
      const listener = etcdctl.begin('elect -l boss')
      await listener.said(/one\n/)
      const second = etcdctl.begin('elect boss two')
      // It stands in the row.
      while (!(await etcdctl.run('get boss --prefix')).includes('two'));
      const said = [second.stdout, await etcdctl.end(first)]
      await Promise.all([second, listener].map(program => program.said(/two\n/)))
      for (const program of [second, listener]) said.push(await etcdctl.end(program))
      return [
        ...said,
        await etcdctl.run('get boss --prefix'),
        await etcdctl.run('elect'),
        await etcdctl.run('elect -l a b'),
      ]
    })
    expect(own).toEqual(other)
  })

  it('lock: who ends makes room for the next', async () => {
    const [own, other] = await both(async etcdctl => {
      const first = etcdctl.begin('lock door')
      await first.said(/door\/\w+\n/)
      const second = etcdctl.begin('lock door')
      while ((await etcdctl.run('get door --prefix --keys-only')).match(/door/g)!.length < 2);
      const said = [second.stdout, await etcdctl.end(first)]
      await second.said(/door\/\w+\n/)
      said.push(await etcdctl.end(second))
      return [
        ...said,
        await etcdctl.run('lock door echo inside'),
        await etcdctl.run('lock door false'),
        await etcdctl.run('get door --prefix'),
        await etcdctl.run('lock'),
      ]
    })
    expect(own).toEqual(other)
  })

  it('snapshot save: a file of the same revision', async () => {
    const [own, other] = await Promise.all(
      [ours, theirs].map(async (etcdctl, i) => {
        const file = join(folder, `snapshot${i}`)
        const saved = await etcdctl.run(`snapshot save ${file}`)
        // It also counts what etcd notes of itself.
        const { revision } = JSON.parse(
          (await etcdctl.run(`snapshot status ${file} -w json`)).split('\n')[0]!,
        )
        return [saved.replaceAll(file, 'FILE'), revision, await etcdctl.run('snapshot save')]
      }),
    )
    expect(own).toEqual(other)
  })
})
