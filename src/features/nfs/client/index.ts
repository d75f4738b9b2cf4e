/// <reference types="node" preserve="true" />
/**
 * `putnext/files` is a client for any NFSv3 server. See docs/distributed/cluster-services.md#files-over-nfs.
 */

export { CachedFiles, type CachedFilesOptions, type Conflict } from './cached-files.ts'
export type { Copied, CopyProgress } from './copy.ts'
export { type CopyOptions, type CopyPlace, copyFiles } from './copy-files.ts'
export type { ExportInfo } from './exports.ts'
export { FilesError } from './failure.ts'
export type { FileStat, FileType } from './file-stat.ts'
export { type FileEntry, Files, type ReadRange, type Space } from './files.ts'
export { type FileLockOptions, lockFile } from './lock-file.ts'
export { type FilesPlace, readPlace } from './nfs-url.ts'
export type { FileSource } from './replacing.ts'
export type { WaitReason } from './retrying-caller.ts'
export type { FilesOptions } from './server-link.ts'
