import java.io.File;
import java.io.FileOutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;

/** Replaces a file 20 times through a temporary one. */
public class Replace {
    public static void main(String[] args) throws Exception {
        for (int i = 0; i < 20; i++) {
            File file = new File("state." + Long.toHexString(0x100000001L + i * 7) + ".tmp");
            try (FileOutputStream out = new FileOutputStream(file)) {
                out.write('x');
                out.getChannel().force(false);
            }
            Files.move(file.toPath(), Path.of("state"), StandardCopyOption.ATOMIC_MOVE);
        }
    }
}
