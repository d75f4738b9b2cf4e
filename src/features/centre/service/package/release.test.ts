// @module-tag long
import { execFileSync } from 'node:child_process'
import { linkSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gunzipSync, gzipSync } from 'node:zlib'
import { describe, expect, it, onTestFinished } from 'vitest'
import { newSigningKey } from '../../../../distributed/trust/signatures/secret-key.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { Prng } from '../../../../stack/base/prng.ts'
import { type ArchiveEntry, PACKAGE_FILES_MAX, parseContents, readArchive } from './archive.ts'
import { makePackage, openRelease, readRelease } from './release.ts'

const key = newSigningKey()
const source = { kind: 'module', name: 'hop', version: '1.2.0', files: { 'hop.mjs': 'export {}' } } as const
const { release, archive } = await makePackage(source, key)

const file = (name: string, text = '', type = 'file'): ArchiveEntry => ({
  header: { name, type },
  data: Buffer.from(text),
})
const link = (name: string, linkname: string): ArchiveEntry => ({ header: { name, type: 'link', linkname } })
const manifest = (fields: object = {}): ArchiveEntry =>
  file('p/package.json', JSON.stringify({ name: 'a', version: '1.0.0', ...fields }))

describe('a package', () => {
  it('has its name, version and kind in the signed bytes', async () => {
    expect(await readRelease(archive, release.signature, [key])).toEqual(release)
    expect(release).toMatchObject({ kind: 'module', name: 'hop', version: '1.2.0', bytes: archive.length })
    for (const lie of [
      { name: 'other' },
      { version: '9.0.0' },
      { kind: 'putnext' },
      { digest: '0' },
    ] as const)
      await expect(openRelease({ release: { ...release, ...lie }, archive }, [key])).rejects.toThrow(
        `the package has the ${Object.keys(lie)[0]}`,
      )
  })

  it('is refused without a fitting signature of a trusted key', async () => {
    const other = await makePackage({ ...source, version: '2.0.0' }, key)
    await expect(readRelease(archive, '', null)).rejects.toThrow('is not signed')
    await expect(readRelease(archive, 'hello', null)).rejects.toThrow('is not a signature')
    await expect(readRelease(archive, release.signature, [])).rejects.toThrow('not trusted')
    await expect(readRelease(archive, release.signature, [newSigningKey()])).rejects.toThrow('not trusted')
    await expect(readRelease(archive, other.release.signature, [key])).rejects.toThrow('does not fit')
  })

  it.each([
    ['invalid path', [file('p/../x')]],
    ['invalid path', [file('/etc/x')]],
    ['invalid path', [file('x')]],
    ['invalid path', [file(`p/${'x'.repeat(256)}`)]],
    ['not a regular file', [file('p/x', '', 'symlink')]],
    ['not a regular file', [link('p/x', '/etc/passwd')]],
    ['invalid path', [file('./p/../x')]],
    ['twice', [file('p/x'), file('./p/./x')]],
    [
      'more than 256 MiB',
      [file('p/x', 'x'.repeat(2 ** 20)), ...Array.from({ length: 256 }, (_, at) => link(`p/${at}`, 'p/x'))],
    ],
    ['twice', [file('p/x'), file('q/x')]],
    ['as a file and as a folder', [file('p/x'), file('p/x/y')]],
    ['more than 20000 files', Array<ArchiveEntry>(PACKAGE_FILES_MAX + 1).fill(file('p/x'))],
    ['no package.json', [file('p/package.json', '[]')]],
    ['invalid name', [manifest({ name: '../a' })]],
    ['invalid version', [manifest({ version: 'latest' })]],
    ['lacks the file', [manifest({ main: '../x.js' })]],
    ['lacks dist/cli/main.js', [manifest({ name: 'putnext' })]],
  ])('is refused with "%s"', (message, entries) => {
    expect(() => parseContents(entries)).toThrow(message)
  })

  it.each(['._package package', './package', '-C package .'])(
    'is read from "tar -cz %s", with hard links',
    async words => {
      const cwd = mkdtempSync(join(tmpdir(), 'putnext-tar-'))
      onTestFinished(() => rmSync(cwd, { recursive: true }))
      mkdirSync(join(cwd, 'package/lib'), { recursive: true })
      writeFileSync(join(cwd, '._package'), '')
      writeFileSync(join(cwd, 'package/package.json'), manifest().data!)
      writeFileSync(join(cwd, 'package/index.js'), 'code')
      linkSync(join(cwd, 'package/index.js'), join(cwd, 'package/lib/same.js'))
      const { files } = await readArchive(execFileSync('tar', ['-czf', '-', ...words.split(' ')], { cwd }))
      expect([...files.keys()].sort()).toEqual(['index.js', 'lib/same.js', 'package.json'])
      for (const path of ['index.js', 'lib/same.js'])
        expect(Buffer.from(files.get(path)!).toString()).toBe('code')
    },
  )

  it('is refused if it unpacks to more than 256 MiB', async () => {
    const bomb = Buffer.concat(Array<Buffer>(257).fill(gzipSync(Buffer.alloc(1024 * 1024))))
    await expect(readArchive(bomb)).rejects.toThrow('more than 256 MiB')
  })

  it('is read or refused, whatever happened to its tar file', async () => {
    const random = new Prng(1)
    for (let round = 0; round < 300; round++) {
      const tar = gunzipSync(archive)
      tar[random.below(2_048)] = random.below(256)
      const cut = tar.subarray(0, round % 2 === 0 ? tar.length : random.below(tar.length))
      await readArchive(gzipSync(cut)).catch(error => expect(error).toBeInstanceOf(StackError))
    }
  })
})
