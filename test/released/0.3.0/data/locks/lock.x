/* As much of MOUNT, NFS and the lock manager as one lock needs. Each result is only the start of the real one. */
typedef opaque bytes<1024>;
typedef string text<1024>;

struct found { int status; bytes handle; };
struct place { bytes directory; text name; };
struct request {
  bytes cookie; bool block; bool exclusive;
  text caller; bytes handle; bytes owner; int process; unsigned hyper offset; unsigned hyper length;
  bool reclaim; int state;
};
enum lock_status { GRANTED = 0, DENIED = 1, DENIED_GRACE_PERIOD = 4 };
struct verdict { bytes cookie; lock_status status; };

program MOUNT { version MOUNT_V3 { found MNT(text) = 1; } = 3; } = 100005;
program NFS { version NFS_V3 { found LOOKUP(place) = 3; } = 3; } = 100003;
program NLM { version NLM_V4 { verdict LOCK(request) = 2; } = 4; } = 100021;
