// This prints the body of the reply from a URL.
public class Get {
    public static void main(String[] args) throws Exception {
        java.net.URI.create(args[0]).toURL().openStream().transferTo(System.out);
        System.out.flush();
    }
}
