/** The port for both NFS and the MOUNT protocol. */
export const NFS_PORT = 2_049
