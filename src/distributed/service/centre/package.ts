/** The package of a release: to pack, read and send it. */
export {
  ARCHIVE_BYTES_MAX,
  contentsOf,
  makeArchive,
  PACKAGE_FILES_MAX,
  type PackageContents,
  UNPACKED_BYTES_MAX,
} from './package/archive.ts'
export { makePackage, openRelease, readRelease, type SignedPackage, signArchive } from './package/release.ts'
export { sendPackage, type UpgradeRequest } from './upgrade/send-package.ts'
