"""A log with each record in pages of its own. READS says how recovery reads it."""

import marshal
import mmap
import os
import struct
from zlib import crc32

READS, PAGE = os.environ["READS"], 4096


class Store:
    def __init__(self, folder):
        self.file = os.open(f"{folder}/log", os.O_RDWR | os.O_CREAT)
        if READS == "evicted":
            os.posix_fadvise(self.file, 0, 0, os.POSIX_FADV_DONTNEED)
        reader = os.open(f"{folder}/log", os.O_DIRECT if READS == "direct" else os.O_RDONLY)
        buffer, self.values, self.end = mmap.mmap(-1, 1 << 20), {}, 0
        while os.preadv(reader, [buffer], self.end):
            checksum, length = struct.unpack_from("II", buffer)
            if not length or crc32(buffer[8 : 8 + length]) != checksum:
                break
            self.values.update(marshal.loads(buffer[8 : 8 + length]))
            self.end += -(-(8 + length) // PAGE) * PAGE

    def write(self, batch):
        data = marshal.dumps(batch)
        data = struct.pack("II", crc32(data), len(data)) + data
        self.end += os.pwrite(self.file, data + bytes(-len(data) % PAGE), self.end)
        os.fdatasync(self.file)
        self.values.update(batch)

    def read(self, key):
        return self.values.get(key)
