import java.sql.*;

/** Prints system_user. Usage: Login URL */
public class Login {
    public static void main(String[] args) throws SQLException {
        ResultSet row = DriverManager.getConnection(args[0]).createStatement().executeQuery("SELECT system_user");
        row.next();
        System.out.println(row.getString(1));
    }
}
