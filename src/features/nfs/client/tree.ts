/**
 * The sources and targets of copies: local files, and those of a server. Names and links are bytes, one character each,
 * as on the wire.
 */

import { StackError } from '../../../stack/base/errors.ts'
import type { Nfstime3 } from '../service/protocol/nfs3-types.ts'
import type { FileType } from './file-stat.ts'

export interface FileTimes {
  readonly atime: Nfstime3
  readonly mtime: Nfstime3
}

/** Bytes of a file, or the length of a hole in it. */
export type FileChunk = Uint8Array | number

/** One file of a tree. */
export interface Item<P> {
  readonly name: string
  readonly type: FileType
  readonly size: number
  /** Whether the file is sparse. */
  readonly hasHoles: boolean
  readonly mode: number
  readonly uid: number
  readonly gid: number
  readonly times: FileTimes
  /** Identifies a directory, regardless of the path by which it was reached. */
  readonly id: string
  /** The handle by which its tree finds it. */
  readonly location: P
  /** Path for messages. */
  readonly path: string
}

export interface CopyAttributes extends Pick<Item<unknown>, 'mode' | 'hasHoles'> {
  /** Whether `mode` applies to an existing file too, instead of only to a new one. */
  readonly setsMode: boolean
}

/** The directory and name that a copied file gets. */
export interface CopySlot<P> {
  readonly parent: Item<P>
  readonly name: string
  /** The file that is there already. */
  readonly old: Item<P> | null
}

/** As cp(1), a copy does not create a file at a place that only a symbolic link names. */
export const danglingLink = (path: string): StackError =>
  new StackError('ERR_ALREADY', `${path} is a symbolic link to a file that does not exist`, {
    hint: 'remove the link, or name its target',
  })

/** Minimum hole size, in bytes. Smaller holes are written as zeros, since each hole costs a call. */
export const HOLE_BYTES_MIN = 64 * 1024

export interface SourceTree<P> {
  list(directory: Item<P>): Promise<readonly Item<P>[]>
  readlink(link: Item<P>): Promise<string>
  /** @param keeps - whether each chunk must stay valid after the next one is read */
  bytes(file: Item<P>, keeps: boolean): AsyncIterable<FileChunk>
}

export interface TargetTree<P> {
  /** Whether the target holds on to a file's chunks until all of them are written. */
  readonly keeps: boolean
  /** Makes a directory, or enters the one that is there. */
  directory(parent: Item<P>, name: string, mode: number): Promise<Item<P>>
  /**
   * Finds the place of a file. A symbolic link there is followed.
   * @param top - the directory that the link must not lead out of, since a server may have supplied it; null for a
   * file that the user named
   */
  slot(parent: Item<P>, name: string, top: Item<P> | null): Promise<CopySlot<P>>
  /** Writes a whole file atomically. An existing file keeps its mode, and its owner where that is permitted. */
  file(slot: CopySlot<P>, like: CopyAttributes, source: AsyncIterable<FileChunk>): Promise<void>
  link(parent: Item<P>, name: string, target: string): Promise<void>
  /** Gives a copy the times and permissions of its original. @param name - null for `parent` itself */
  preserve(
    parent: Item<P>,
    name: string | null,
    original: Pick<Item<unknown>, 'type' | 'mode' | 'times'>,
  ): Promise<void>
}
