import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { replaceFile, replaceFiles } from './replace-file.ts'

let folder: string
const path = (name: string): string => join(folder, name)
beforeEach(() => {
  folder = fs.mkdtempSync(join(tmpdir(), 'putnext-replace-'))
  fs.writeFileSync(path('key'), 'old')
  fs.chmodSync(path('key'), 0o660)
})
afterEach(() => fs.rmSync(folder, { recursive: true }))

it('a full disk is named, and no file of the set changes', () => {
  const replace = () =>
    replaceFiles([
      [path('key'), 'new', 0o600],
      ['/dev/full', 'certificate'],
    ])
  expect(replace).toThrow(expect.objectContaining({ code: 'ERR_DISK_FULL' }))
  expect(fs.readdirSync(folder)).toEqual(['key'])
  expect(fs.readFileSync(path('key'), 'utf8')).toBe('old')
})

it("a user's file keeps its mode, and a link to it stays a link", () => {
  fs.symlinkSync('key', path('link'))
  replaceFile(path('link'), 'new')
  expect(fs.readFileSync(path('key'), 'utf8')).toBe('new')
  expect(fs.statSync(path('key')).mode & 0o777).toBe(0o660)
})

it('a file with a mode of its own is not written through a link', () => {
  fs.symlinkSync('key', path('link'))
  replaceFile(path('link'), 'secret', 0o600)
  expect(fs.readFileSync(path('key'), 'utf8')).toBe('old')
  expect(fs.lstatSync(path('link')).mode & 0o777).toBe(0o600)
})
