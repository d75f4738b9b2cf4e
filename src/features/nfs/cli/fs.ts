/** `putnext fs ls`, `cat`, `put`, `mkdir`, `rm` and `mount-info`. */

import { StackError } from '../../../stack/base/errors.ts'
import { dateAndTime, sizeText } from '../../../stack/base/text/quantities.ts'
import { tableText } from '../../../stack/base/text/table.ts'
import type { CommandRun } from '../../../tools/cli/command.ts'
import { inLine } from '../../shared/cli/remote/node-store.ts'
import {
  FilesError,
  hasFinalStatus,
  isStatus,
  UnsupportedCredentials,
  withChange,
} from '../client/failure.ts'
import type { FileEntry, FileStat, Files, FileType } from '../client/index.ts'
import { FileServers } from './fs-server.ts'

const TYPE_LETTERS: Readonly<Record<FileType, string>> = {
  file: '-',
  directory: 'd',
  link: 'l',
  device: 'b',
  socket: 's',
  pipe: 'p',
}

export const fsList: CommandRun = invocation =>
  FileServers.use(invocation, async servers => {
    const { args, out } = invocation
    const url = args.required('URL')
    const { files, path } = await servers.files(url)
    const found = await files.stat(path)
    const entries =
      found.type === 'directory' ? await files.list(path) : [{ name: path.replace(/^.*\//s, ''), ...found }]
    const text = (): string =>
      args.flag('long') ? longText(entries, invocation.out.columns) : entries.map(shortLine).join('\n')
    out.report({ url, entries: entries.map(entryDocument) }, text)
  })

const shortLine = ({ name, type }: FileEntry): string => inLine(name) + (type === 'directory' ? '/' : '')

function longText(entries: readonly FileEntry[], width: number): string {
  if (entries.length === 0) return ''
  return tableText(
    entries.map(entry => {
      const { uid, gid, size, modifiedMs } = entry
      return [modeText(entry), `${uid}:${gid}`, sizeText(size), dateAndTime(modifiedMs), shortLine(entry)]
    }),
    width,
    { hasHead: false },
  )
}

function modeText({ type, mode }: FileStat): string {
  const bits = [...'rwxrwxrwx'].map((letter, at) => ((mode >> (8 - at)) & 1 ? letter : '-'))
  // As in ls(1), setuid, setgid and sticky are shown in the execute positions.
  for (const [at, letter] of [...'sst'].entries()) {
    const index = 3 * at + 2
    if ((mode >> (11 - at)) & 1) bits[index] = bits[index] === 'x' ? letter : letter.toUpperCase()
  }
  return TYPE_LETTERS[type] + bits.join('')
}

function entryDocument({ name, type, size, mode, uid, gid, links, id, modifiedMs }: FileEntry): unknown {
  const permissions = mode.toString(8).padStart(4, '0')
  return {
    name,
    type,
    size,
    mode: permissions,
    uid,
    gid,
    links,
    id: `${id}`,
    modified: new Date(modifiedMs).toISOString(),
  }
}

export const fsCat: CommandRun = invocation =>
  FileServers.use(invocation, async servers => {
    const { args, out } = invocation
    const url = args.required('URL')
    const { files, path } = await servers.files(url)
    if (out.json) {
      const bytes = await files.read(path)
      out.report({ url, bytes: bytes.length, base64: Buffer.from(bytes).toString('base64') })
      return
    }
    for await (using view of files.chunks(path)) for (const bytes of view.chunks()) await out.bytes(bytes)
  })

export const fsPut: CommandRun = invocation =>
  FileServers.use(invocation, async servers => {
    const { args, out, host } = invocation
    const url = args.required('URL')
    const { files, path } = await servers.files(url)
    let bytes = 0
    async function* stdin(): AsyncGenerator<Uint8Array> {
      for await (const chunk of host.stdin) {
        const data = typeof chunk === 'string' ? Buffer.from(chunk) : chunk
        bytes += data.length
        yield data
      }
    }
    await files.write(path, stdin())
    out.report({ url, bytes }, `${sizeText(bytes)} written`)
  })

export const fsMakeDirectory: CommandRun = invocation =>
  FileServers.use(invocation, async servers => {
    const { args, out } = invocation
    const urls = args.list('URL')
    const created: string[] = []
    try {
      for (const url of urls) {
        const { files, path } = await servers.files(url)
        const own = path.replace(/(.)\/+$/s, '$1')
        if (args.flag('parents')) await makeWithParents(files, own, created)
        else created.push(await files.mkdir(own).then(() => own))
      }
    } catch (error) {
      throw created.length > 0 ? withChange(error, true) : error
    }
    out.report({ urls, made: created }, created.map(path => `made ${path}`).join('\n'))
  })

async function makeWithParents(files: Files, path: string, created: string[]): Promise<void> {
  const isDirectory = (): Promise<boolean> =>
    files.stat(path).then(
      ({ type }) => type === 'directory',
      async error => {
        if (!isStatus(error, 'NFS3ERR_NOENT')) throw error
        return false
      },
    )
  if (await isDirectory()) return
  const above = path.replace(/\/+[^/]*$/s, '')
  if (above !== '') await makeWithParents(files, above, created)
  try {
    await files.mkdir(path)
    created.push(path)
  } catch (error) {
    // Another client may have made it meanwhile, or an attempt whose answer was lost.
    if (!hasFinalStatus(error, 'NFS3ERR_EXIST') || !(await isDirectory())) throw error
  }
}

export const fsRemove: CommandRun = invocation =>
  FileServers.use(invocation, async servers => {
    const { args, out } = invocation
    const url = args.required('URL')
    const { files, path } = await servers.files(url)
    const { type } = await files.linkStat(path)
    if (type === 'directory' && !args.flag('recursive'))
      throw new StackError('ERR_BAD_ARGUMENT', `${path} is a directory`, { hint: 'remove it with -r' })
    const removed = type === 'directory' ? await files.removeTree(path) : await removeOne(files, path)
    out.report({ url, removed }, `removed ${path}`)
  })

async function removeOne(files: Files, path: string): Promise<number> {
  await files.remove(path)
  return 1
}

const REFUSALS: readonly string[] = ['ERR_ACCESS', 'ERR_NOT_SUPPORTED', 'ERR_NOT_FOUND']

export const fsMountInfo: CommandRun = invocation =>
  FileServers.use(invocation, async servers => {
    const { out, args } = invocation
    const { files } = await servers.files(args.required('URL'))
    const exports = await Promise.all(
      (await files.exports()).map(async ({ path, hosts }) => {
        const found = await files.space(path).catch((error: StackError) => {
          if (error instanceof FilesError || error instanceof UnsupportedCredentials) return error.reason
          // A server that has stopped answering has refused nothing.
          if (!REFUSALS.includes(error.code)) throw error
          return error.message
        })
        return typeof found === 'string' ? { path, hosts, refused: found } : { path, hosts, ...found }
      }),
    )
    const rows = exports.map(one => [
      one.path,
      one.hosts.length === 0 ? 'everybody' : one.hosts.join(','),
      'refused' in one
        ? `not for you: ${one.refused}`
        : `${sizeText(one.available)} free of ${sizeText(one.total)}`,
    ])
    out.report(
      { server: files.server, exports },
      rows.length === 0
        ? 'nothing is exported'
        : tableText([['export', 'for', 'space'], ...rows], invocation.out.columns),
    )
  })
