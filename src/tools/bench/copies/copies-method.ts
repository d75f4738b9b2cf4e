/** Copies per byte below which a native function is not counted. V8 copies that much for its own purposes. */
export const NATIVE_NOISE = 0.05

/** Description of how `bench copies` measures, included in its results. */
export const METHOD: readonly string[] = [
  'A program sends messages of one size over one TCP connection as fast as they are taken. Arms take each load one after the other, in alternating order; loads other than messages of 64 KiB run in only some rounds. Figures are medians with their range. Ratios are taken round by round, and have the 95 % confidence interval of their median.',
  'Before anything is timed, the arms on this stack move known bytes in messages of ten sizes; the other end answers with a digest over every byte, in order.',
  'The messages of the timed part are sent from 4 MiB of distinct data in turn, in blocks of the arena. TCP combines small messages, which counts as a copy in the stack.',
  'Throughput counts the bytes that the other end acknowledged during the measurement. With a daemon or node:net, it counts the bytes that the stack accepted.',
  "Processor time is that of the program's process, of the daemon too where there is one: user and system, from getrusage(2). On a TUN device the other end's kernel receives within our write and is in it; its program is not. Of C on a raw device and of C on kernel sockets, the whole process.",
  'Copied bytes are the counters of the stack (every bulk move of bytes goes through one function): in the stack, at the edge of the program, at the IPC port; by the kernel are those between stack and device, or through the socket of the IPC port, as the driver reports them. The copies inside the sockets of the kernel are not counted.',
  `For your module or variant and its baseline, the profiler of "putnext copies" counts the copies in user space. It runs each workload twice more, in a process that is not timed, and takes the smaller count. Native functions with less than ${NATIVE_NOISE} copies per byte are left out, because V8 copies that much for its own purposes. The count for serving a file also stands for messages of 64 KiB, which are sent in the same way.`,
  'The heap is sampled every 20 ms, and its growth is added up. Memory that is collected between two samples is missed, and each sample allocates a few hundred bytes. Pauses are those that V8 reports.',
  'Reads and writes are those that the kernel counts for the process (/proc/PID/io), or those that its drivers report if they are more, as with batches through io_uring. Waiting (epoll) is not among them. Of C on kernel sockets, its own count.',
  'A round trip is one byte there and back, seen by the program. On TUN the loop of a node looks for the next packet some 100 µs before it sleeps, and so does C on a raw device. For raw-tun, a program on kernel sockets times the round trip.',
  'The workloads move a cached file of 4 MiB in pieces of 128 KiB: 16 at a time on one connection, or one on each of 100. Our stack has an arena of 256 MiB for them, and a queue of 16,384 packets. The receiver of a file or a relay compares every byte, which can limit the fastest arms. The parser checks the header of every record, of about 500 bytes, and every byte of the first pieces of each load.',
  'In a workload, copies by the kernel are those into and out of the measured process, reads of the file included. MSG_ZEROCOPY and SEND_ZC add the share of sends that the kernel, in its notifications, reports as copied.',
  'Modules and calls on messages are measured in one process, without a link: "putnext bench modules" with fewer seconds.',
]
