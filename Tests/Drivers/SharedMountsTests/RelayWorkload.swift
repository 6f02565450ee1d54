import ProgramRunner

/// Programs in Python that use a mount. A call that blocks must not take one of the test's threads.
enum RelayWorkload {
  static func python(_ script: String, _ arguments: [String]) -> Program {
    Program(
      ["/usr/bin/python3", "-c", "import errno, fcntl, os, random, struct, sys, time\n" + script] + arguments)
  }

  /// Three processes change files through one mount and check each change through the other, until the first error.
  static func mixed(mounts: [String], seed: UInt64, rounds: Int) -> Program {
    python(script, mounts + ["\(seed)", "\(rounds)"])
  }

  private static let script = """
    import multiprocessing
    *mounts, seed, rounds = sys.argv[1:]

    def write(path, mode, data, syncs):
        with open(path, mode) as file:
            file.write(data)
            file.flush()
            if syncs:
                os.fsync(file.fileno())

    def check_locks(here, there):
        with open(here, "r+b") as mine, open(there, "r+b") as other:
            fcntl.flock(mine, fcntl.LOCK_EX | fcntl.LOCK_NB)
            try:
                fcntl.flock(other, fcntl.LOCK_SH | fcntl.LOCK_NB)
                raise AssertionError("two mounts hold one lock")
            except BlockingIOError:
                fcntl.flock(mine, fcntl.LOCK_UN)
            fcntl.lockf(mine, fcntl.LOCK_EX | fcntl.LOCK_NB)
            found = fcntl.fcntl(other, fcntl.F_GETLK, struct.pack("hhqqi", fcntl.F_WRLCK, 0, 0, 0, 0))
            assert struct.unpack("hhqqi", found)[0] == fcntl.F_WRLCK, "the other mount sees no lock"
            fcntl.lockf(mine, fcntl.LOCK_UN)

    def work(worker):
        draw, files, top = random.Random(f"{seed} {worker}"), {}, f"{seed}-{worker}"
        os.mkdir(f"{mounts[0]}/{top}")
        for number in range(int(rounds)):
            here, there = (f"{mount}/{top}/" for mount in draw.sample(mounts, 2))
            name, old = str(number), draw.choice(sorted(files) or [None])
            data = draw.randbytes(draw.choice([0, 1, 5_000, 100_000, 1_300_000]))
            os.mkdir(here + "new")
            write(here + "new/file", "xb", data, draw.random() < 0.5)
            os.setxattr(here + "new/file", "user.name", name.encode(), os.XATTR_CREATE)
            os.link(here + "new/file", here + "new/link")
            os.symlink("file", here + "new/symlink")
            os.rename(here + "new/file", here + name)
            assert os.readlink(there + "new/symlink") == "file"
            os.unlink(there + "new/symlink")
            os.unlink(there + "new/link")
            os.rmdir(there + "new")
            files[name] = data
            assert os.getxattr(there + name, "user.name") == name.encode()
            check_locks(here + name, there + name)
            change = draw.choice(["append", "overwrite", "replace", "truncate", "unlink"]) if old else None
            if change == "append":
                write(here + old, "ab", data, False)
                files[old] += data
            elif change == "overwrite":
                write(here + old, "r+b", data, True)
                files[old] = data + files[old][len(data):]
            elif change == "replace":
                os.rename(here + name, here + old)
                files[old] = files.pop(name)
            elif change == "truncate":
                files[old] = files[old][:3_000]
                os.truncate(here + old, len(files[old]))
            elif change == "unlink":
                os.unlink(here + old)
                del files[old]
            assert sorted(os.listdir(there)) == sorted(files), "the listing is wrong"
            for each in {name, old} - {None}:
                assert os.path.exists(there + each) == (each in files), "a name is stale"
                if each in files:
                    with open(there + each, "rb") as file:
                        assert file.read() == files[each], f"the bytes are wrong after {change}"
                        assert os.fstat(file.fileno()).st_nlink == 1

    with multiprocessing.get_context("fork").Pool(3) as pool:
        list(pool.imap_unordered(work, range(3)))
    """
}
